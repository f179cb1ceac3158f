// Compares the page with the output of `raftctl events` and `raftctl log show`. Times are microseconds since 1970.

// Each process converts the time since the boot into a time of day by itself.
const TOLERANCE_US = 20000;

const timeOfDay = time => Date.parse(story.began) * 1000 + time;
const isAt = (event, time, tolerance) => Math.abs(timeOfDay(time) - event.us) <= tolerance;

globalThis.missingEvents = (events, tolerance) =>
  events.filter(event => {
    const isSame = record => record.n == event.node && record.says == event.text;
    return event.node && !story.records.some(record => isSame(record) && isAt(event, happenedAt(record), tolerance));
  });

// One line for each difference.
globalThis.differences = async ({ at, events, log, isFollowed }) => {
  const found = missingEvents(events, TOLERANCE_US).map(({ time, node, text }) => `missing: ${time} ${node} ${text}`);
  const compare = (what, shown, printed) => {
    if (String(shown) != String(printed)) found.push(`${what}: the page has ${shown}, and the commands ${printed}`);
  };
  const before = events.filter(event => event.us <= at);
  const lastOf = (name, kinds) => before.findLast(({ node, event }) => node == name && kinds.test(event));

  const elected = before.findLast(({ event }) => event == "became-leader");
  // A stall of the machine may have ended its term.
  if (lastOf(elected.node, /^became-/) == elected) {
    const leader = leaderOf(world);
    compare("leader", [leader, world.nodes[leader]?.term], [elected.node, elected.term]);
    compare("picture of the leader", !!$(`.node.leader[data-n=${elected.node}]`), true);
  }

  for (const name of story.nodes) {
    const { to = [], from = [] } = lastOf(name, /^(started|isolate|cut|heal)$/).fields;
    compare(`links of ${name}`, `${world.nodes[name].cut}/${world.nodes[name].deaf}`, `${to}/${from}`);
  }

  const lines = [...document.querySelectorAll("#list time")];
  world.events.toReversed().forEach(({ node, record, time }, i) => {
    if (!lines[i] || !record) return;
    // The commands have not seen commits, nor the last events of a process that has ended.
    const printed = events.filter(event => event.node == node && event.seq == record.seq && event.text == record.says);
    const clocks = ({ us }) => [-TOLERANCE_US, TOLERANCE_US].map(by => new Date((us + by) / 1000).toISOString().slice(11, 21));
    if (printed.length && !printed.flatMap(clocks).includes(lines[i].textContent)) {
      compare(`time of ${node} ${record.says}`, lines[i].textContent, printed.map(event => event.time));
    }
    if (timeOfDay(time) > at + TOLERANCE_US) found.push(`listed too early: ${node} ${record.says}`);
  });

  const node = world.nodes[elected.node];
  if (!isFollowed && story.from != "logs") {
    compare("log", node.runs.length || $("#logs").textContent.includes("unknown"), true);
  } else {
    compare("terms", log.map(({ index }) => termOf(node, index)), log.map(({ term }) => term));
    const { index, says } = log.at(-1);
    if (story.entries) {
      await openEntry(elected.node, index);
      compare(`entry ${index}`, $("#card h2").textContent, says);
    }
  }
  return found.join("\n");
};
