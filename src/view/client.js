// Shows a client of a running cluster, and what it has written.

const WRITTEN_KEY = "city"; // not a colour: in the picture, colours are terms. Commands name `setup.key`.
const HEADLINE_MS = 4000; // time for which the headline mentions a success
const LONG_WAIT_MS = 2500;
const FLIGHT_MS = 500; // time that a request takes to its node

// The last write or read, unless its answer is old.
function lastCall() {
  const action = actions.at(-1);
  if (!action || !/write|read/.test(action.order.do)) return null;
  return !action.result || performance.now() - action.endedAt < OUTCOME_MS ? action : null;
}

// Whether the film, which is a little behind, has reached the answer.
function hasArrived({ result }) {
  if (!result) return false;
  return !result.revision || story.nodes.some(name => world.nodes[name].commit >= result.revision);
}

// What entries say about the key, by index and term: the value that the entry puts; null if it changes the key in
// another way, so that the value is unknown; "" if it does not change the key. Stories do not have contents, so each
// entry is read once, from a log.
const entryValues = new Map();
const PUT_ENTRY = new RegExp(`^put ${WRITTEN_KEY} = (.*)`);
const CHANGING_ENTRY = new RegExp(`^(\\S+|txn.*) ${WRITTEN_KEY}([ ;,)]|$)|^txn.* delete \\S+\\.\\.`);
const ENTRIES_SEARCHED_MAX = 30;
const READ_AGAIN_MS = 500;

let isReading = false;
async function readEntry(name, index, term) {
  if (isReading) return;
  isReading = true;
  const answer = await fetchEntry({ node: name, index, term });
  const entry = answer?.ok ? await answer.json() : null;
  // The log may have changed meanwhile, or not be on disk yet; then the entry is read again later.
  if (entry) entryValues.set(`${index}@${term}`, entryValue(entry));
  const finish = () => {
    isReading = false;
    draw();
  };
  setTimeout(finish, entry ? 0 : READ_AGAIN_MS);
}

function entryValue({ says }) {
  return PUT_ENTRY.exec(says)?.[1] ?? (CHANGING_ENTRY.test(says) ? null : "");
}

// What a node would answer: the newest value that it knows to be committed. Empty when that is not known.
function valueAt(name) {
  const node = world.nodes[name];
  if (!setup.fresh || !story.live || !node.up) return "";
  const first = Math.max(2, node.first, node.commit - ENTRIES_SEARCHED_MAX);
  for (let index = node.commit; index >= first; index--) {
    const term = termOf(node, index);
    const value = entryValues.get(`${index}@${term}`);
    if (value === undefined) {
      readEntry(name, index, term);
      return "";
    }
    if (value != "") return value ?? "";
  }
  return "";
}

// The headline of a write or a read, while it is recent.
function clientHeadline() {
  const call = story.live && atPresent && lastCall();
  if (!call) return null;
  // The headline explains a failure for as long as the picture shows it.
  if (call.result?.ok && performance.now() - call.seenAt > HEADLINE_MS) return null;
  const roles = rolesIn(story, world);
  const facts = ["client", call.result?.ok, roles.leader, roles.running].join();
  if (call.order.do == "read") return { text: readHeadline(call), facts };
  if (wasRefused(call)) return { text: refusedWriteHeadline(call), facts };
  if (!call.result?.ok || !hasArrived(call)) return { text: openWriteHeadline(call, roles.leader), facts };
  const copies = countWrittenCopies(call.result.revision, roles);
  const text = `“${call.result.value}” is written: ${copies} of ${roles.voters.length} nodes have it.`;
  return { text, facts: facts + copies };
}

function readHeadline({ order: { node }, result }) {
  if (!result) return `A client asks ${node} for the ${WRITTEN_KEY}.`;
  if (result.ok && result.value == null) return `${node} answers: there is no ${WRITTEN_KEY} yet.`;
  if (result.ok) return `${node} answers: the ${WRITTEN_KEY} is ${result.value}.`;
  const isCutOff = world.nodes[node].up && /no effect/.test(result.says);
  if (!isCutOff) return `${node} gives no answer: ${plainText(result.says)}.`;
  const value = valueAt(node);
  const old = value ? `whether “${value}” is still true` : "whether its value is still true";
  return `${node} gives no answer: it reaches no leader, so it cannot know ${old}.`;
}

// Whether the chosen node has taken no write because it does not lead.
function wasRefused({ order: { do: what, node }, result }) {
  const hasFailed = what == "write" && result?.ok === false && /no effect/.test(result.says);
  return hasFailed && !!node && world.nodes[node].up;
}

function refusedWriteHeadline({ order: { node } }) {
  const { leader } = world.nodes[node];
  const present = rolesIn(story, world).leader;
  if (present && (isCut(world, present, node) || isCut(world, node, present))) {
    return `${node} refused the write: it is cut off from ${present}, which leads. Nothing was written.`;
  }
  const names = leader && leader != node;
  const next = names ? `It names ${leader}, where a client asks next.` : "It knows no leader either.";
  return `${node} does not lead, so it takes no write. ${next}`;
}

// The headline of a write that waits or has failed.
function openWriteHeadline({ order, result, startedAt }, newestLeader) {
  const leader = order.node ?? newestLeader;
  if (result && !result.ok) {
    if (/no effect/.test(result.says)) return "Nobody took it: nothing is written.";
    return `No answer came. Nobody can say whether “${result.value}” is written.`;
  }
  if (leader) return `A client writes a ${WRITTEN_KEY} to ${leader}.`;
  const waitsLong = performance.now() - startedAt > LONG_WAIT_MS;
  return waitsLong ? "The client waits. Without a majority, nobody answers." : `A client writes a ${WRITTEN_KEY}.`;
}

// Counts the voters that have the entry of the write on disk.
function countWrittenCopies(index, { leader, voters }) {
  const hasCopy = name => {
    const node = world.nodes[name];
    return node.durable >= index && termOf(node, index) == termOf(world.nodes[leader] ?? node, index);
  };
  return voters.filter(hasCopy).length;
}

const CLIENT_CENTRE = [44, 30];

// Draws the client in a corner. Its request flies to a node, and the answer comes back.
function drawClient() {
  const element = $("#client");
  const hasRoom = stageWidth >= NARROW_STAGE || !hasManyNodes();
  const isClientShown = !!(story.live && setup.controls && hasRoom);
  element.classList.toggle("absent", !isClientShown);
  if (!isClientShown) return;

  const call = atPresent ? lastCall() : null;
  const target = call && (call.order.node ?? call.leader);
  const hasEnded = !!call && hasArrived(call);
  const hasFailed = hasEnded && !call.result.ok;
  if (hasEnded) call.seenAt ??= performance.now();
  const text = call ? callText(call, hasEnded, hasFailed) : "";
  if (changed("client", [text, hasFailed, hasEnded, target, stageWidth, stageHeight].join())) {
    const result = hasFailed ? " bad" : hasEnded ? " good" : "";
    drawCall(element, target, svg("text", { class: `outcome${result}`, x: 12, y: 63 }, text));
  }
  moveRequest(element, target ? partFlown(call, hasEnded && !hasFailed) : 0);
}

function callText({ order, result }, hasEnded, hasFailed) {
  const isRead = order.do == "read";
  if (wasRefused({ order, result })) return "refused";
  if (hasFailed) return "no answer";
  if (hasEnded) return isRead ? (result.value ?? "none") : "written";
  return isRead ? `${WRITTEN_KEY}?` : `${WRITTEN_KEY} = …`;
}

function drawCall(element, target, outcomeElement) {
  const [clientX, clientY] = CLIENT_CENTRE;
  const [x, y] = nodeCentres[target] ?? [0, 0];
  const distance = Math.hypot(x - clientX, y - clientY) || 1;
  const part = Math.max(0, distance - nodeRadius - 10) / distance;
  const way = [(x - clientX) * part, (y - clientY) * part];
  const end = target ? [clientX + way[0], clientY + way[1]] : CLIENT_CENTRE;
  element.replaceChildren(
    svg("line", { class: "call", x1: clientX, y1: clientY, x2: end[0], y2: end[1] }),
    svg("circle", { class: "word", r: 6 }),
    svg("rect", { x: 12, y: 14, width: 64, height: 32, rx: 7 }),
    svg("text", { x: 44, y: 34.5 }, "client"),
    outcomeElement,
  );
  element.way = way;
}

// Returns which part of the way lies between the client and the request, or the answer on its way back.
function partFlown({ startedAt, seenAt }, isAnswered) {
  const part = since => Math.min(1, (performance.now() - since) / FLIGHT_MS);
  return isAnswered ? 1 - part(seenAt) : part(startedAt);
}

function moveRequest(element, part) {
  const [clientX, clientY] = CLIENT_CENTRE;
  const [wayX, wayY] = element.way;
  const request = $(".word", element);
  request.setAttribute("transform", `translate(${clientX + wayX * part} ${clientY + wayY * part})`);
  request.setAttribute("opacity", part ? 1 : 0);
}
