// Applies the records of a story to a world: the state of all nodes at one moment. This file never accesses the page,
// so tests run it without a browser.

const HEADLINE_EVENTS = /^(truncated|snapshot-installed|removed|stopped|recovery|entries-lost|transfer-started)/;
const EVENTS_KEPT = 60;
const EVENTS_MERGED = 8; // only the newest items take further events
const TOGETHER_US = 250000; // longest time between the events of several nodes that share an item

// Whether the picture has this node. A removed one vanishes when it has ended.
const isShown = node => node.known && !(node.removed && !node.up);
// Whether a node has a place in the cluster and has not run yet. It gets the log first, and then a vote.
const isJoining = ({ nodes, voters }, name) => {
  const { known, hasRun, removed } = nodes[name];
  return known && !hasRun && !removed && !!voters && !voters.flat().includes(name);
};
// The log is a list of runs: pairs of last index and term.
const termOf = (node, index) => node.runs.find(([last]) => last >= index)?.[1] ?? 0;

function emptyWorld(story) {
  return {
    next: 0, // number of the record that comes next
    events: [], // the list of events
    headline: null, // the latest event that the headline mentions
    caption: null, // the text of the story at this moment
    broken: null, // the record of a violated invariant
    voters: null, // groups of voters: two while members change
    firstVoters: null, // those before the first change that the film shows
    configs: {}, // configurations by the index of their entry
    hasWitness: !!story.witness, // whether two voters have a witness
    witnessNames: "", // node that may go on alone; empty if either may
    majorityLost: null, // position at which a majority was first missing
    leaderTerm: 0, // the newest term with a leader
    leaderCount: 0,
    newestCommit: { index: 0, term: 0, first: 0 }, // last committed entry of the newest term, and the first one seen
    earlierCommit: { index: 0, term: 0 }, // last entry that was committed in earlier terms
    nodes: Object.fromEntries(story.nodes.map(name => [name, emptyNode()])),
  };
}

function emptyNode() {
  const reported = {
    role: "",
    term: 0,
    vote: "",
    leader: "",
    runs: [],
    first: 1,
    durable: 0,
    commit: 0,
    up: false,
    cut: [],
    deaf: [],
    slow: [],
    late_ms: 0,
    loss_per_million: 0,
    disk_ms: 0,
    patience_ms: 0,
  };
  return {
    ...reported,
    heardAt: 0, // time at which it last heard its leader
    votes: [], // nodes that vote for it
    paused: false,
    known: false, // whether a record has shown it
    hasRun: false,
    isAlone: false, // whether it leads without the other voter, because the witness names it
    voters: null, // groups of voters by its own log, if that has changed them
    removed: false,
  };
}

// The world before the first record. It has the first states already, so that nodes are visible beside an introduction.
function firstWorld(story) {
  const world = emptyWorld(story);
  // The first events of a cluster may be older than its first states.
  if (story.from == "cluster") return world;
  const first = story.records.findIndex(record => record.is == "state");
  for (const record of story.records.slice(first)) {
    if (record.is != "state" || record.t != story.records[first].t) break;
    applyRecord(story, world, record);
  }
  return world;
}

const RECORD_EFFECTS = {
  state: applyState,
  got: applyArrival,
  event: applyEvent,
  fault: applyFault,
  differs: applyDifference,
  broken: applyViolation,
  say: applyText,
  missed: applyGap,
};

function applyRecord(story, world, record) {
  if (record.is == "say") world.caption = record;
  else if (record.is != "ask") world.caption = null;
  RECORD_EFFECTS[record.is]?.(story, world, record);
}

function applyState(story, world, record) {
  const node = world.nodes[record.n];
  if (record.role && record.role != node.role) node.votes = ownVotes(record.role, record.n);
  if (record.role || record.patience_ms || record.up) node.heardAt = record.t;
  const { t, is, all, position, n, ...changes } = record;
  Object.assign(node, changes);
  // A user's own Raft may begin in term 0.
  node.known ||= story.from == "cluster" || node.up || !!node.term;
  node.hasRun ||= node.up || !!node.term;
  node.isAlone &&= node.up;
  trackCommits(world, node);
}

const isCampaigning = role => /cand/.test(role);
// A candidate votes for itself.
const ownVotes = (role, name) => (isCampaigning(role) ? [name] : []);

function applyArrival(story, world, record) {
  if (!record.message) return;
  const node = world.nodes[record.n];
  const { text, from } = record.message;
  if (/^(Append |Heartbeat c|Snapshot )/.test(text)) node.heardAt = record.t;
  const isVote = isCampaigning(node.role) && /^(Pre)?VoteGrant/.test(text);
  if (isVote && !node.votes.includes(from)) node.votes.push(from);
}

function applyEvent(story, world, record) {
  const node = world.nodes[record.n];
  // A paused node does nothing, so this one was resumed. The story of a cluster has a record for that.
  if (node.paused && !story.live && story.from != "cluster") {
    node.paused = false;
    if (world.headline?.node == record.n) world.headline = null;
  }
  applyRole(world, node, record);
  if (/^(went-on-alone|witness-)/.test(record.what)) applyWitness(world, record);
  if (record.what == "went-on-alone") node.isAlone = true;
  else if (/^(witness-released|became-)/.test(record.what)) node.isAlone = false;
  if (record.what == "truncated" && story.without?.length) record.isNeedless = isNeedlessCut(world, node, record);
  const text = eventHeadline(story, world, record);
  if (text) setHeadline(world, record, text);
  const isPromise = record.what == "vote-granted" && eventFields(record).pre;
  if (UNLISTED_EVENTS.test(record.what) || isPromise || isRepeatedConfiguration(story, node, record)) return;
  addEvent(story, world, record, { text: record.says, rule: record.rule, record });
}

function applyWitness(world, record) {
  world.hasWitness = true;
  if (record.what == "went-on-alone") world.witnessNames = record.n;
  else if (record.what == "witness-owned") world.witnessNames = eventFields(record).owner;
  else if (record.what == "witness-released") world.witnessNames = "";
}

// Whether a node has cut off what its leader has, too.
function isNeedlessCut({ nodes }, node, record) {
  const { from, by_leader } = eventFields(record);
  const term = termOf(node, from);
  return term > 0 && term == termOf(nodes[by_leader] ?? emptyNode(), from);
}

function eventHeadline(story, world, record) {
  if (/^config-/.test(record.what)) return applyConfiguration(story, world, record);
  if (story.live && record.what == "started" && world.nodes[record.n].known) return startHeadline(record);
  return HEADLINE_EVENTS.test(record.what) && sentenceAbout(record);
}

// A node that joins has no entries yet.
const startHeadline = record =>
  eventFields(record).last === 0 ? `${record.n} is new, and gets the log.` : `${record.n} runs again.`;

function setHeadline(world, record, text) {
  world.headline = { position: record.position, leaderTerm: world.leaderTerm, text, node: record.n };
}

// Changes the role at once, even when the whole state of the node is reported later.
function applyRole(world, node, record) {
  const role = /^became-(.*)/.exec(record.what)?.[1];
  if (record.what == "removed") node.removed = true;
  if (!role || !node.up || record.term < node.term) return;
  if (role != node.role || record.term > node.term) node.votes = ownVotes(role, record.n);
  if (node.role != "learner" || role != "follower") node.role = role;
  node.term = record.term ?? node.term;
  trackCommits(world, node);
}

// Takes the voters from the newest entry that names them. Returns a sentence if they have changed.
function applyConfiguration(story, world, record) {
  const votersBefore = world.voters;
  const index = record.index ?? 0;
  world.firstVoters ??= voterGroups(world, story.nodes.filter(name => world.nodes[name].known));
  if (record.what == "config-rolled-back") {
    for (const later of Object.keys(world.configs)) if (later > index) delete world.configs[later];
  } else {
    world.configs[index] = readConfiguration(story, eventFields(record).config ?? {});
  }
  world.nodes[record.n].voters = world.configs[index]?.voters ?? world.firstVoters;
  const newest = Object.values(world.configs).at(-1);
  world.voters = newest?.voters;
  // A node that is down does not notice its own removal.
  if (story.from == "cluster" && newest?.members.length) {
    for (const name of story.nodes) world.nodes[name].removed = !newest.members.includes(name);
  }
  return votersText(votersBefore, world.voters);
}

// A real node has an entry with the same members each time that it starts.
function isRepeatedConfiguration(story, node, { what, event }) {
  if (story.from != "cluster" || what != "config-effective") return false;
  const before = node.configuration;
  node.configuration = JSON.stringify(event?.[what].config);
  return before == node.configuration;
}

function readConfiguration(story, config) {
  const groups = [config.voters ?? [], config.outgoing ?? []].filter(names => names.length);
  return {
    voters: groups.map(names => story.nodes.filter(name => names.includes(name))),
    members: Object.values(config).flat(),
  };
}

function votersText(before, voters) {
  if (!before || !voters) return "";
  if (String(before) == String(voters) && before.length == voters.length) return "";
  const [newVoters, oldVoters] = voters;
  if (oldVoters) {
    return `Decisions now need a majority of ${joinNames(newVoters)}, and also a majority of ${joinNames(oldVoters)}.`;
  }
  return `${joinNames(newVoters)} vote${newVoters.length == 1 ? "s" : ""} from now on.`;
}

function applyFault(story, world, record) {
  if (world.nodes[record.n]) breakNode(story, world, record);
  // A real node needs a moment to start.
  if (story.live && record.what == "start") world.headline = null;
  else setHeadline(world, record, sentenceAbout(record));
  addEvent(story, world, record, {
    text: record.n ? record.says : recordSentence(record),
    isFault: BREAKING_FAULTS.test(record.what),
    command: record.command,
  });
}

// Changes the node at once, too: one that was just killed does not lead.
function breakNode(story, world, record) {
  const node = world.nodes[record.n];
  if (/^(pause|resume|start|kill|power|stop)$/.test(record.what)) node.paused = record.what == "pause";
  const isEnded = /^(kill|power|stop)$/.test(record.what);
  if (isEnded) node.up = false;
  const known = story.nodes.filter(name => world.nodes[name].known);
  const hasMajority = known.filter(name => world.nodes[name].up).length * 2 > known.length;
  // While nodes start for the first time, there is no majority to lose.
  if (isEnded && !hasMajority) world.majorityLost ??= record.position;
  if (record.what == "isolate" && !node.cut.length) node.cut = story.nodes.filter(name => name != record.n);
}

function applyDifference(story, world, record) {
  addEvent(story, world, record, {
    text: `${record.n ? "breaks" : "The nodes break"} the rule: ${record.says}`,
    rule: record.rule.split("-")[0],
    isBad: true,
    record,
  });
}

function applyViolation(story, world, record) {
  world.broken = record;
  const [rule] = record.rule.split(" ");
  addEvent(story, world, record, { text: violationText(story, record), rule, isBad: true });
}

function applyText(story, world, record) {
  if (!record.begin) addEvent(story, world, record, { text: record.text, isProse: true });
}

// Tracks what was committed in earlier terms, which a new leader must have, and in the newest one.
function trackCommits(world, node) {
  if (node.role == "leader" && node.term > world.leaderTerm) {
    world.leaderTerm = node.term;
    world.leaderCount++;
  }
  const term = termOf(node, node.commit);
  const { newestCommit } = world;
  if (term > newestCommit.term) {
    world.earlierCommit = newestCommit;
    world.newestCommit = { index: node.commit, term, first: node.commit };
  } else if (term == newestCommit.term) {
    newestCommit.index = Math.max(newestCommit.index, node.commit);
  }
}

// Successive gaps share one item.
function applyGap(story, world, record) {
  const last = world.events.at(-1);
  const count = record.count + (last?.missed ?? 0);
  if (last?.missed) world.events.pop();
  addEvent(story, world, record, { text: `${count.toLocaleString("en")} earlier records are not here`, missed: count });
}

// The time of a record. One that was reported late stands after later ones.
const happenedAt = ({ t, late_us = 0 }) => t - late_us;

// Adds an item to the list of events, unless an earlier one can stand for it. Many writes in a row share one.
function addEvent(story, world, record, fields) {
  const { n: node = "", position } = record;
  const event = { node, also: [], count: 1, time: happenedAt(record), position, newest: position, ...fields };
  const same = node && itemFor(story, world.events, event);
  const last = world.events.at(-1);
  if (same) shareEvent(same, event);
  else if (continuesWrites(story, last, event)) {
    if (committedUpTo(event) > committedUpTo(last)) Object.assign(last, event);
  } else world.events.push(event);
  if (world.events.length > EVENTS_KEPT) world.events.shift();
}

const withoutDuration = text => text.replace(/ \(\d+ ms\)/, "");

// The item in which other nodes have done the same at the same time, or in which this node has last done the same.
// No event moves before a fault, a text, or another event of its node.
function itemFor(story, items, event) {
  for (const item of items.slice(-EVENTS_MERGED).reverse()) {
    const isAlike = item.node && withoutDuration(item.text) == withoutDuration(event.text);
    if (item.node == event.node || item.also.includes(event.node)) {
      return isAlike && event.record && !item.also.length ? item : null;
    }
    const isTogether = story.clock != "us" || Math.abs(event.time - item.time) <= TOGETHER_US;
    if (isAlike && isTogether && item.count == 1) return item;
    if (!item.record) return null;
  }
}

function shareEvent(item, { node, position }) {
  if (item.node == node) item.count++;
  else Object.assign(item, { also: [...item.also, node], position });
  Object.assign(item, { text: withoutDuration(item.text), newest: position });
}

const committedUpTo = event => event?.record?.what == "commit-advanced" && eventFields(event.record).to?.index;

function continuesWrites(story, last, event) {
  const [from, to] = [committedUpTo(last), committedUpTo(event)];
  if (!from || !to) return false;
  // The positions of a running cluster depend on when the page got its records.
  const isSoon = story.live ? event.time - last.time <= TOGETHER_US : event.position - last.position < 600;
  return isSoon || to - from > 99;
}
