// Gives orders to a running cluster. An order is what a button does, such as `{ do: "kill", node: "n1" }`; the server
// runs the command for it.

const ACTIONS_MAX = 50;
const OUTCOME_MS = 8000; // time for which an outcome is shown

// What this page has done to the cluster. Each action has its `order`, `startedAt` and `endedAt`, its `position` in the
// film, the `leader` at that time, and the `result` that the server has sent.
let actions = [];
let outcome = null; // text about the last action

const FAULT_FLAGS = {
  late: "--late 80ms",
  loss: "--loss 20%",
  "slow-disk": "--slow-disk 80ms",
  campaign: "--campaign",
};

// The command of an order, as a user would type it.
function commandOf(order) {
  const { node, nodes, from, one_way } = order;
  const isolate = `raftctl cluster isolate${setup.flags} ${node}`;
  switch (order.do) {
    case "write":
      return `raftctl put${setup.flags} ${setup.key} …${node ? ` --node ${node}` : ""}`;
    case "read":
      return `raftctl get${setup.flags} ${setup.key} --node ${node}`;
    case "fault":
    case "slow":
      return `raftctl cluster fault${setup.flags} ${node} ${FAULT_FLAGS[order.fault] ?? "…"}`;
    case "split":
      return `raftctl cluster isolate${setup.flags} ${nodes.join(" ")} --from ${from}`;
    case "cut":
    case "choose":
      return `${isolate} --from ${from ?? "…"}${one_way ? " --one-way" : ""}`;
    default:
      return `raftctl cluster ${order.do}${setup.flags} ${node ?? ""}`.trim();
  }
}

async function carryOut(wanted) {
  const order = completeOrder(wanted);
  if (order.story) return openStory(order.story);
  if (order.lesson) return takeLesson(order.lesson).catch(showError);
  if (order.do == "choose") return chooseLinks(order.node);
  if (order.do == "slow") return chooseSlowness(order.node);
  // A double click counts once.
  const isSame = action => !action.result && JSON.stringify(action.order) == JSON.stringify(order);
  if (actions.some(isSame)) return;

  const action = { order, startedAt: performance.now(), position: story.length, leader: leaderOf(story.latest) };
  actions = [...actions, action].slice(-ACTIONS_MAX);
  if (order.do != "read") chosen = order.node ?? chosen;
  outcome = { text: `… ${commandOf(order)}`, since: action.startedAt };
  goLive();
  action.result = await sendOrder(order);
  action.endedAt = performance.now();
  noteAddress();
  outcome = { ...resultText(action.result), since: action.endedAt };
  draw();
}

async function sendOrder(order) {
  const answer = await sendJson("do", order);
  if (answer?.ok) return answer.json();
  return { command: commandOf(order), says: (await answer?.text()) || "raftctl does not answer" };
}

function resultText({ ok, command, says }) {
  return ok ? { text: `✓ ${command}` } : { text: `✕ ${command}: ${plainText(says)}`, isBad: true };
}

const isSlow = node => node.slow.length || node.disk_ms;

// For each order, the mark at the node, and whether the film shows the effect.
const ORDER_EFFECTS = {
  kill: ["killing…", node => !node.up],
  start: ["starting…", node => node.up],
  pause: ["pausing…", node => node.paused],
  resume: ["resuming…", node => !node.paused],
  isolate: ["cutting off…", node => node.cut.length],
  heal: ["healing…", node => !node.cut.length && !node.deaf.length && !isSlow(node)],
  fault: ["…", (node, { order, result }) => (order.fault == "campaign" ? result : isSlow(node))],
  restart: ["restarting…", (node, action) => action.result],
};

// The mark at a node from the moment when a button was pressed until the film shows the effect.
function pendingText(name) {
  if (!story.live) return "";
  const action = actions.findLast(({ order }) => order.node == name && ORDER_EFFECTS[order.do]);
  if (!action) return "";
  const [mark, isDone] = ORDER_EFFECTS[action.order.do];
  const hasFailed = action.result && !action.result.ok;
  const isOld = performance.now() - action.startedAt > OUTCOME_MS;
  return hasFailed || isOld || isDone(world.nodes[name], action) ? "" : mark;
}
