// Shows the card of a node in a running cluster.

const STATUS_INTERVAL_MS = 2000;

function openNode(name) {
  const head = html("h2");
  const facts = html("dl");
  const card = Object.assign([cardTop(`Node ${name}`), head, facts], { node: name });
  const update = async () => {
    const status = await fetchStatus(name);
    if (openCard != card) return;
    setTimeout(update, STATUS_INTERVAL_MS);
    if (story.disconnected) return;
    head.textContent = `${name} ${roleText(story.latest.nodes[name])}`;
    facts.replaceChildren(...factsList(status ? statusFacts(status) : { Status: "It does not answer." }));
  };
  openCard = card;
  update();
  draw();
}

async function fetchStatus(name) {
  const answer = await sendRequest("status");
  return answer?.ok && (await answer.json()).find(status => status.name == name);
}

function roleText({ up, paused, role, term, leader }) {
  if (!up) return "is down";
  if (paused) return "is paused";
  if (role == "leader") return `leads term ${term}`;
  if (leader) return `follows ${leader} in term ${term}`;
  return `${role == "pre-candidate" ? "runs a pre-vote" : `is a ${role}`} in term ${term}`;
}

// What a node has not reported is left out.
function statusFacts(status) {
  const { durable, commit, lag, disk_free_bytes, sync_p99_ms, cert_expires, started, pid, version } = status;
  const ifKnown = (value, text) => (value == null ? "" : text(value));
  const disk = [
    ifKnown(disk_free_bytes, bytes => `${(bytes / 2 ** 30).toFixed(1)} GiB free`),
    ifKnown(sync_p99_ms, ms => `99 % of writes within ${ms.toFixed(1)} ms`),
  ];
  const log = ifKnown(durable, entries => `${entries} entries on disk, ${commit} committed`);
  const startText = time => `${pid}, raftctl ${version}, since ${time.slice(0, 16).replace("T", " ")} UTC`;
  return {
    Log: log + (lag ? `, ${lag} behind the leader` : ""),
    Disk: disk.filter(Boolean).join(", "),
    Certificate: ifKnown(cert_expires, time => `valid until ${time.slice(0, 10)}`),
    Process: ifKnown(started, startText),
    Address: status.address,
    Data: status.data_dir,
  };
}
