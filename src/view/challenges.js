// Proposes what a beginner tries on a new cluster, one thing after the other.

const PLACE = laboratory ? "in this page" : "on this machine";

// Each challenge says whether it is done, and what the page proposes if the challenge can begin now: a sentence, and
// the text and the order of a button. Both get the facts of `challengeFacts`.
const CHALLENGES = [
  {
    isDone: ({ killed }) => killed,
    propose: ({ isHealthy, leader, count }) =>
      isHealthy && [
        `Raft keeps the same data on ${nodeCount(count)} ${PLACE}, and ${leader} leads. Kill it.`,
        `Kill ${leader}`,
        orderFor("kill", leader),
      ],
  },
  {
    isDone: ({ killed, down, isolated }) => (killed && !down.length) || isolated,
    propose: ({ leader, leaderTerm, down: [first] }) =>
      leader &&
      first && [
        `${leader} leads term ${leaderTerm}; no committed write was lost. Start ${first} again.`,
        `Start ${first}`,
        orderFor("start", first),
      ],
  },
  {
    isDone: ({ isolated }) => hasWrittenSince(0) || isolated,
    propose: ({ isHealthy, leader }) =>
      isHealthy && [
        `${leader} leads, and all nodes run. Now let a client write something.`,
        "Write",
        orderFor("write"),
      ],
  },
  {
    isDone: ({ isolated }) => hasRead() || isolated,
    propose: ({ leader, follower }) =>
      leader &&
      follower && [
        `It is written, and no answer depends on one node. Read it from ${follower}.`,
        `Read from ${follower}`,
        orderFor("read", follower),
      ],
  },
  {
    isDone: ({ isolated }) => isolated,
    propose: ({ isHealthy, leader }) =>
      isHealthy && [
        "Now cut the leader off from the others, and then write.",
        `Isolate ${leader}`,
        orderFor("isolate", leader),
      ],
  },
  {
    isDone: ({ isolated, healed }) => (isolated && hasWrittenSince(isolated)) || healed,
    propose: ({ leader, leaderTerm, cut: [first] }) =>
      first &&
      leader && [
        `${first} is cut off, and ${leader} leads term ${leaderTerm}. Write again.`,
        "Write",
        orderFor("write"),
      ],
  },
  {
    isDone: ({ healed }) => healed,
    propose: ({ cut: [first] }) =>
      first && [
        `The majority has it, and ${first} knows nothing of it. Connect it again.`,
        `Heal ${first}`,
        orderFor("heal", first),
      ],
  },
  {
    isDone: ({ majorityLost }) => majorityLost,
    propose: ({ leader, down, isHealthy, running, count }) =>
      leader &&
      (down.length || isHealthy) && [
        down.length
          ? `${leader} leads ${NUMBER_WORDS[running.length]} of ${NUMBER_WORDS[count]} nodes. Take one more away.`
          : `All have caught up. Now take ${NUMBER_WORDS[Math.ceil(count / 2)]} nodes away.`,
        `Kill ${leader}`,
        orderFor("kill", leader),
      ],
  },
  {
    isDone: ({ majorityLost, hasQuorum, running }) =>
      majorityLost && (hasQuorum || !running.length || hasFailedToWriteSince(majorityLost)),
    propose: ({ hasQuorum, running, count }) => {
      const few = capitalized(NUMBER_WORDS[running.length] ?? "");
      const text = `${few} of ${NUMBER_WORDS[count]} is no majority. Write, and wait for the answer.`;
      return !hasQuorum && [text, "Write", orderFor("write")];
    },
  },
  {
    isDone: ({ majorityLost, down }) => majorityLost && !down.length,
    propose: ({ leader, leaderTerm, hasQuorum, down }) =>
      down.length &&
      (leader || !hasQuorum) && [
        leader
          ? `${leader} leads term ${leaderTerm}; no committed write was lost. Start ${joinNames(down)} again.`
          : `Without a majority nobody may say yes. Start ${joinNames(down)} again.`,
        `Start ${down[0]}`,
        orderFor("start", down[0]),
      ],
  },
  {
    isDone: ({ majorityLost, started, down }) =>
      started > majorityLost && majorityLost && !down.length && actions.some(({ position }) => position > started),
    propose: ({ isHealthy }) =>
      isHealthy && [
        "A majority goes on, and a minority waits: that is Raft. Next: how an entry that a majority has can be lost.",
        "Watch Figure 8",
        { story: "figure_8" },
      ],
  },
];

const numberWord = number => NUMBER_WORDS[number] ?? String(number);
const nodeCount = count => `${numberWord(count)} node${count == 1 ? "" : "s"}`;

// Writes and reads of this page count, and faults of the film.
const hasRead = () => actions.some(({ order, result }) => order.do == "read" && result?.ok);
const isWriteSince = (action, position) => action.order.do == "write" && action.position >= position;
const hasWrittenSince = position => actions.some(action => isWriteSince(action, position) && action.result?.ok);
const hasFailedToWriteSince = position =>
  actions.some(action => isWriteSince(action, position) && action.result?.ok === false);

function nextChallenge() {
  if (hasWatchedFigure8()) return AFTER_TOUR;
  if (!isReadyForChallenge()) return null;
  const facts = challengeFacts();
  const last = CHALLENGES.findLastIndex(({ isDone }) => isDone(facts));
  const next = CHALLENGES[last + 1];
  const proposal = next && (next.propose(facts) || repairProposal(facts));
  if (!proposal) return null;
  const [text, label, order] = proposal;
  return { text, label, order };
}

const ELECTION_SHOWN_MS = 8000; // time after a fault in which the film has shown the election that follows it

// If the user has broken more than the tour asked for, a button leads back to it. The headline describes the damage.
function repairProposal({ leader, hasQuorum, down, paused }) {
  const mayElect = !leader && hasQuorum && now - story.faults.at(-1)?.position < ELECTION_SHOWN_MS;
  if (mayElect || actions.some(({ result }) => !result)) return null;
  if (down.length) return ["", `Start ${down[0]}`, orderFor("start", down[0])];
  if (paused.length) return ["", `Resume ${paused[0]}`, orderFor("resume", paused[0])];
  return story.nodes.some(isNodeCut) && ["", "Heal all links", { do: "heal" }];
}

const AFTER_TOUR = {
  text: "That was Figure 8 of the Raft paper. The lessons explain Raft rule by rule.",
  label: "Begin lesson 1",
  order: { lesson: 1 },
};

const hasWatchedFigure8 = () =>
  laboratory && !setup.lesson && story.id == "figure_8" && !story.without.length && now >= story.length;

function isReadyForChallenge() {
  if (setup.lesson) return false;
  if (!story.live || !setup.fresh || !setup.controls || !atPresent || isSilent(story) || world.broken) return false;
  const isBusy = name => pendingText(name) || isSlow(world.nodes[name]);
  const call = lastCall();
  return !story.nodes.some(isBusy) && (!call || hasArrived(call));
}

function challengeFacts() {
  const { nodes, majorityLost } = world;
  const { leader, known, running, hasQuorum } = rolesIn(story, world);
  const isCut = name => nodes[name].cut.length + nodes[name].deaf.length > 0;
  const followsLeader = name => running.includes(name) && !isCut(name) && nodes[name].term == nodes[leader].term;
  const isolated = faultPosition("isolate");
  return {
    leader,
    leaderTerm: nodes[leader]?.term,
    running,
    hasQuorum,
    majorityLost,
    count: known.length,
    isHealthy: leader && known.every(followsLeader),
    follower: known.find(name => name != leader && running.includes(name)),
    down: known.filter(name => !nodes[name].up && !isJoining(world, name)),
    paused: known.filter(name => nodes[name].up && nodes[name].paused),
    cut: known.filter(name => isCut(name) && name != leader),
    killed: faultPosition("kill"),
    isolated,
    // A restart can end a cut, too.
    healed: isolated && (faultPosition("heal", isolated) || !known.some(isCut)),
    started: story.faults.findLast(({ what, position }) => what == "start" && position <= now)?.position,
  };
}

// The position of the first such fault that the film has shown.
function faultPosition(what, since = 0) {
  const isShownFault = fault => fault.what == what && fault.position <= now && fault.position >= since;
  return story.faults.find(isShownFault)?.position;
}
