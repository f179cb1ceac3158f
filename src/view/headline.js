// Writes the headline, which describes the picture. This file never accesses the page, so tests run it without a
// browser.

// Which nodes run, lead and campaign, as the picture shows them.
function rolesIn(story, world) {
  const { nodes } = world;
  const leadsOn = ({ removed, role }) => !removed || role == "leader";
  const known = story.nodes.filter(name => nodes[name].known && leadsOn(nodes[name]));
  const running = known.filter(name => isRunning(nodes[name]));
  // Logs do not show which nodes run, and a node without records may run.
  const mayMeet = meets => name => meets(name) || isUnrecorded(story, world, name);
  const isQuorum = (groups, meets) =>
    story.from == "logs" || groups.every(group => group.filter(mayMeet(meets)).length * 2 > group.length);
  const isInTouch = (leader, isLinked) =>
    nodes[leader].isAlone ||
    isQuorum(votersFor(story, world, leader), name => name == leader || (isRunning(nodes[name]) && isLinked(name)));
  const reaches = leader => isInTouch(leader, name => !isCut(world, leader, name));
  const hears = leader => isInTouch(leader, name => !isCut(world, name, leader));
  const isConnected = leader =>
    isInTouch(leader, name => !isCut(world, leader, name) && !isCut(world, name, leader));
  const withRole = role =>
    running.filter(name => nodes[name].role == role).sort((one, other) => nodes[other].term - nodes[one].term);

  const leaders = withRole("leader");
  const leader = leaders.find(isConnected);
  const leaderWithoutQuorum = leader ? null : leaders[0];
  const groups = leader ? votersFor(story, world, leader) : voterGroups(world, known);
  const campaigning = withRole("candidate");
  const isCandidate = name =>
    campaigning.includes(name) &&
    nodes[name].term == nodes[campaigning[0]].term &&
    (!leader || nodes[name].term > nodes[leader].term);
  return {
    known,
    running,
    voters: [...new Set(groups.flat())],
    hasQuorum: isQuorum(groups, name => isRunning(nodes[name])),
    leader,
    leaderWithoutQuorum,
    isOnlyDeaf: !!leaderWithoutQuorum && reaches(leaderWithoutQuorum) && !hears(leaderWithoutQuorum),
    candidates: known.filter(isCandidate),
    preCandidates: leader ? [] : running.filter(name => nodes[name].role == "pre-candidate"),
  };
}

// A real node reports only what has happened since its last start.
const isUnrecorded = (story, { nodes }, name) => story.from == "cluster" && !!name && !nodes[name]?.known;

const isRunning = node => node.up && !node.paused;

// While members change, decisions need a majority of the old voters and one of the new ones.
function voterGroups(world, known) {
  const groups = (world.voters ?? []).map(group => group.filter(name => world.nodes[name]));
  const filled = groups.filter(group => group.length);
  return filled.length ? filled : [known.filter(name => world.nodes[name].role != "learner")];
}

// The voters by the log of this node: others may have an entry that changes them, and this one not yet.
function votersFor(story, world, name) {
  const known = story.nodes.filter(other => world.nodes[other].known && !world.nodes[other].removed);
  const own = world.nodes[name].voters ?? (story.from == "cluster" ? null : world.firstVoters);
  return own?.length ? own : voterGroups(world, known);
}

const isCut = ({ nodes }, from, to) => nodes[from].cut.includes(to) || nodes[to].deaf.includes(from);

// Sentences about nodes that join, and about what is slow or lossy on purpose.
function slownessText(story, world) {
  const sentences = story.nodes.map(name => {
    if (isJoining(world, name)) return `${name} joins, and gets the log first.`;
    if (!isRunning(world.nodes[name])) return "";
    const effects = slownessOf(world.nodes[name]);
    return effects.length ? `${name} ${joinNames(effects)}.` : "";
  });
  return sentences.filter(Boolean).join(" ");
}

function slownessOf({ slow, late_ms, loss_per_million, disk_ms }) {
  const effects = [
    slow.length && late_ms && `answers ${late_ms} ms late`,
    slow.length && loss_per_million && `loses ${loss_per_million / 1e4} % of its packets`,
    disk_ms && `waits ${disk_ms} ms for its disk`,
  ];
  return effects.filter(Boolean);
}

const EVENT_MS = 5000; // time for which the headline mentions the latest event
const HEADLINE_LENGTH_MAX = 110;
const HEADLINE_LENGTH_MAX_WITH_SLOWNESS = 130;

// The text, and the facts in it: when these change, the text must change at once.
function headline(story, world, now) {
  const roles = rolesIn(story, world);
  const slowness = slownessText(story, world);
  const facts = headlineFacts(world, roles, slowness);
  if (world.broken) return { text: `${violationText(story, world.broken)}.`, facts };
  if (world.caption && !story.hasLessonCard) return { text: captionText(story, world), facts };

  const picture = pictureText(story, world, roles);
  const event = latestEventText(world, now);
  if (event) {
    const isShort = event.length + picture.length < HEADLINE_LENGTH_MAX;
    const firstSentence = picture.split(/(?<=\.) /)[0];
    return { text: `${event} ${isShort ? picture : firstSentence}`, facts };
  }
  const mentionsSlowness = slowness && picture.length + slowness.length < HEADLINE_LENGTH_MAX_WITH_SLOWNESS;
  return { text: mentionsSlowness ? `${picture} ${slowness}` : picture, facts };
}

function headlineFacts({ nodes, caption }, { leader, leaderWithoutQuorum, candidates, running }, slowness) {
  const leaderTerm = leader && nodes[leader].term;
  const candidateTerm = candidates[0] && nodes[candidates[0]].term;
  return [leader, leaderTerm, leaderWithoutQuorum, candidates, candidateTerm, running, !!caption, slowness].join("|");
}

function latestEventText({ headline, leaderTerm }, now) {
  const isRecent = headline && now - headline.position < EVENT_MS && headline.leaderTerm == leaderTerm;
  return isRecent ? headline.text : "";
}

// Who leads or campaigns, or why no node does.
function pictureText(story, world, roles) {
  const { known, running, voters, leader, leaderWithoutQuorum, isOnlyDeaf, candidates, preCandidates } = roles;
  const termOfNode = name => world.nodes[name].term;
  const ask = names => `${joinNames(names)} ask${names.length == 1 ? "s" : ""}`;
  const missing = isOnlyDeaf ? "hears no majority" : "reaches no majority";
  const stillLeads =
    leaderWithoutQuorum &&
    `${leaderWithoutQuorum} still leads term ${termOfNode(leaderWithoutQuorum)}, but ${missing}.`;

  if (!known.length) return "The nodes start.";
  if (!running.length) return "No node runs.";
  if (candidates.length) {
    const split = splitVoteText(world, roles);
    if (split) return split;
    const whileLed = leader ? `, while ${leader} leads term ${termOfNode(leader)}` : "";
    const campaign = `${ask(candidates)} for votes in term ${termOfNode(candidates[0])}${whileLed}.`;
    return stillLeads ? `${campaign} ${stillLeads}` : campaign;
  }
  if (leader) return `${leader} leads term ${termOfNode(leader)}${leaderProgress(story, world, roles)}`;
  if (stillLeads) return stillLeads;
  const followed = running.map(name => world.nodes[name].leader).find(name => isUnrecorded(story, world, name));
  if (followed) return `The nodes follow ${followed}, whose records of this time are not here.`;
  if (!roles.hasQuorum) {
    const count = voters.filter(name => running.includes(name)).length;
    if (world.hasWitness) return `Nobody leads: ${count} of ${voters.length} nodes run, and the witness names who may.`;
    return `Nobody can lead: ${count} of ${voters.length} nodes run, and it takes a majority.`;
  }
  if (preCandidates.length) {
    const run = `${joinNames(preCandidates)} ${preCandidates.length > 1 ? "run" : "runs"}`;
    return `Nobody leads. ${run} a pre-vote: would the others vote for ${preCandidates.length > 1 ? "them" : "it"}?`;
  }
  // Without this rule, all election timeouts are equally long.
  if (story.without?.includes("R12")) return "Nobody leads. All nodes wait equally long, so all of them ask at once.";
  return "Nobody leads. Each node waits for a random election timeout, and the first to time out asks for votes.";
}

// A sentence for the time in which all votes are given, and no candidate has enough of them.
function splitVoteText({ nodes }, { running, voters, leader, candidates }) {
  const { term } = nodes[candidates[0]];
  const votes = voters.map(name => nodes[name].term == term && nodes[name].vote).filter(Boolean);
  const votesFor = candidate => votes.filter(vote => vote == candidate).length;
  const contenders = voters.filter(votesFor);
  const needed = Math.floor(voters.length / 2) + 1;
  const haveAllVoted = running.every(name => !voters.includes(name) || (nodes[name].term == term && nodes[name].vote));
  const haveAllArrived = candidates.every(name => nodes[name].votes.length == votesFor(name));
  if (leader || contenders.length < 2 || !haveAllVoted || !haveAllArrived) return "";
  if (contenders.some(name => votesFor(name) >= needed)) return "";
  const counts = [...new Set(contenders.map(votesFor))].sort().reverse();
  const parts = counts.map(count => {
    const names = contenders.filter(name => votesFor(name) == count);
    const number = `${NUMBER_WORDS[count]} vote${count == 1 ? "" : "s"}`;
    return names.length > 1 ? `${joinNames(names)} have ${number} each` : `${names[0]} has ${number}`;
  });
  return `Nobody wins term ${term}: ${parts.join(", ")}, and it takes ${NUMBER_WORDS[needed] ?? needed}.`;
}

// The first text of a film in which the nodes break a rule.
function brokenRuleText({ differs }) {
  if (!differs) return "Here the nodes break a rule, and that changes nothing in this story.";
  return `Here the nodes break a rule. ${capitalized(plainText(differs.says))}.`;
}

const CAPTION_LENGTH_MAX = 110;

// A script begins with its title. The title replaces a long introduction, which stands in the list of events.
function captionText(story, { caption }) {
  const first = caption.begin ?? caption;
  const isIntroduction = story.from == "script" && story.records[0] == first;
  if (isIntroduction && story.without?.length) return brokenRuleText(story);
  if (first.text.length <= CAPTION_LENGTH_MAX) return first.text;
  return isIntroduction ? story.title.replace(/\w$/, "$&.") : caption.part;
}

// The end of the sentence about the leader: what its log shows.
function leaderProgress(story, world, roles) {
  const leader = world.nodes[roles.leader];
  if (story.from == "logs" || !leader.runs.at(-1)?.[0]) return ".";
  return story.from == "script" ? entryProgress(story, world, roles) : writeProgress(story, world, roles);
}

// Names the first uncommitted entry that some voters lack, and counts the disks that have it.
function entryProgress(story, world, { leader: leaderName, voters, known }) {
  const leader = world.nodes[leaderName];
  const [last, lastTerm] = leader.runs.at(-1);
  if (lastTerm < leader.term) return ".";
  const hasEntry = (node, index) =>
    node.commit >= index || (node.durable >= index && termOf(node, index) == termOf(leader, index));
  const countCopies = index => voters.filter(name => hasEntry(world.nodes[name], index)).length;

  let index = Math.min(last, leader.commit + 1);
  while (index < last && countCopies(index) == voters.length) index++;
  const copies = countCopies(index);
  const onDisks = `on ${copies} of ${voters.length} disks`;
  // Other nodes may have another entry in the same place.
  const term = termOf(leader, index);
  const isOther = ({ first, runs }) => index >= first && index <= (runs.at(-1)?.[0] ?? 0);
  const hasOther = known.some(name => isOther(world.nodes[name]) && termOf(world.nodes[name], index) != term);
  const entry = hasOther ? `Entry ${index} of term ${term}` : `Entry ${index}`;
  // A longer sentence might give away the answer to a question.
  const isOpen = question => !question.isAnswered || (story.hasLessonCard && !story.without.length);
  if (story.questions.some(isOpen)) return `. ${entry} is ${onDisks}.`;
  if (leader.commit >= last) return `. ${entry} is committed, and ${onDisks}.`;
  const hasMajority = copies * 2 > voters.length;
  return `. ${entry} is ${onDisks}, ${hasMajority ? "but" : "so"} not committed.`;
}

// Whether the leader can commit, and has what was committed before its term.
function writeProgress(story, world, { leader: leaderName, known, running }) {
  const leader = world.nodes[leaderName];
  const missing = known.filter(name => !running.includes(name) && !isJoining(world, name));
  const without = missing.length ? `, without ${joinNames(missing)}` : "";
  const { earlierCommit, newestCommit } = world;
  const hasCommittedOnlyFirst = newestCommit.term == leader.term && newestCommit.index == newestCommit.first;
  const hasEarlierEntries =
    leader.first > earlierCommit.index || termOf(leader, earlierCommit.index) == earlierCommit.term;
  const cutOff = cutOffText(world, leaderName, running);
  if (!cutOff && world.leaderCount > 1 && earlierCommit.index && hasCommittedOnlyFirst && hasEarlierEntries) {
    return `${without}; no committed write was lost.`;
  }
  const hasCommittedInTerm = leader.commit && termOf(leader, leader.commit) == leader.term;
  if (hasCommittedInTerm) return ` and takes writes${without}.${cutOff}`;
  return story.without?.length ? "." : ". It may commit once a majority has its first entry.";
}

// A sentence about the running nodes that have no working link with the leader.
function cutOffText(world, leader, running) {
  const names = running.filter(name => isCut(world, leader, name) || isCut(world, name, leader));
  if (!names.length) return "";
  return ` ${joinNames(names)} ${names.length == 1 ? "is" : "are"} cut off from it.`;
}
