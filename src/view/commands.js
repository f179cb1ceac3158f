// Runs commands of raftctl on the simulated nodes, as far as lessons need them.

// Gives an order, and waits for its outcome. Until then the time of the nodes goes on, even if the film is stopped.
async function orderAndWait(order) {
  const number = +(await askSimulator({ ask: "order", order }));
  let outcome = null;
  waitingOrders.set(number, found => (outcome = found));
  while (!outcome) await passTime(20);
  return outcome;
}

async function passTime(ms) {
  if (clusterStream?.isOpen) await clusterStream.advance(ms);
  else takeOutcomes(JSON.parse((await askSimulator({ ask: "advance", us: ms * 1000, next: 1e12 })).split("\n")[0]));
  await new Promise(resolve => setTimeout(resolve, Math.min(ms, STEP_MS)));
}

// Splits a command into its words and its options, such as `--node n1`.
function readCommand(line) {
  const [words, options] = [[], {}];
  const all = line.split(/\s+/);
  while (all.length) {
    const word = all.shift();
    if (!word.startsWith("--")) words.push(word);
    else options[word.slice(2)] = /^--(one-way|yes)$/.test(word) ? true : all.shift();
  }
  return { words, options };
}

const EXIT_NO_KEY = 3;
const EXIT_UNAVAILABLE = 4;
const EXIT_UNKNOWN = 6;

// Returns the exit code of a command, and what it prints.
async function runCommand(line) {
  const { words, options } = readCommand(line);
  if (words[0] == "submit") words.shift();
  const [group, name] = words;
  const run = COMMANDS[`${group} ${name}`] ?? COMMANDS[group];
  if (!run) return { exit: 2, prints: `${line} needs an installed raftctl.` };
  return run(words.slice(COMMANDS[`${group} ${name}`] ? 2 : 1), options);
}

const COMMANDS = {
  put: ([key, value], options) => request({ do: "write", key, value }, options),
  incr: ([key], options) => request({ do: "write", key }, options),
  get: ([key], options) => request({ do: "read", key, stale: options.consistency == "stale" }, options),
  leader: () => ({ exit: 0, prints: leaderOf(story.latest) ?? "" }),
  "member list": () => ({ exit: 0, prints: story.nodes.join("\n") }),
  "log show": ([node], { tail }) => showLog(node, +tail),
  "cluster scale": ([count]) => joinNodes(+count),
  "cluster isolate": (nodes, { from, "one-way": one_way = false }) =>
    orderEach(nodes, node => (from ? { do: "cut", node, from, one_way } : { do: "isolate", node })),
  "cluster heal": nodes => (nodes.length ? orderEach(nodes, node => ({ do: "heal", node })) : order({ do: "heal" })),
  ...Object.fromEntries(
    ["kill", "start", "pause", "resume", "restart"].map(what => [
      `cluster ${what}`,
      nodes => orderEach(nodes, node => ({ do: what, node })),
    ]),
  ),
};

async function request(order, { node, timeout }) {
  const timeout_ms = timeout ? parseFloat(timeout) * 1000 : undefined;
  const { ok, says, value, revision } = await orderAndWait({ ...order, node, timeout_ms });
  if (ok && value == null) return { exit: EXIT_NO_KEY, prints: "there is no such key" };
  if (ok) return { exit: 0, prints: order.do == "write" ? `written at revision ${revision}` : value };
  return { exit: /may or may not/.test(says) ? EXIT_UNKNOWN : EXIT_UNAVAILABLE, prints: says };
}

async function order(wanted) {
  const { ok, says } = await orderAndWait(wanted);
  return { exit: ok ? 0 : EXIT_UNAVAILABLE, prints: says };
}

async function orderEach(nodes, orderOf) {
  let last;
  for (const node of nodes) last = await order(orderOf(node));
  return last;
}

async function joinNodes(count) {
  let last = { exit: 0, prints: "" };
  for (let i = story.nodes.length; i < count; i++) last = await order({ do: "join" });
  return last;
}

async function showLog(node, tail) {
  const state = JSON.parse(await askSimulator({ ask: "status" })).find(({ n }) => n == node);
  const lines = [];
  for (let index = state.durable; index > state.durable - tail && index > 0; index--) {
    const { term, says } = JSON.parse(await askSimulator({ ask: "entry", node, index }));
    lines.unshift(`${index}@${term}  ${says}`);
  }
  return { exit: 0, prints: lines.join("\n") };
}
