// A Raft with everything that the judge asks for, also snapshots, reads that write nothing, and members that change:
//
//     raftctl judge --up-to 11 -- node raft.js
//
// Sections (§) are those of the Raft paper. docs/learn/judge.md describes the lines that come in and go out.
"use strict";

const HEARTBEAT = 50; // ms between two messages of a leader to each follower

let self, firstMembers, maxLog;
let now, random; // of the line that is being answered
let lines; // the answer
let stored; // survives a crash
let volatile; // does not

const print = (type, fields) => lines.push(JSON.stringify({ type, ...fields }));
const send = (to, type, fields) => print(type, { to, term: stored.currentTerm, ...fields });

// Callers store what has changed before they print a message that relies on it.
const store = () => print("store", stored);

// The log: entries after the snapshot, if there is one. Indexes count from 1.

const snapshotEnd = () => stored.snapshot?.lastIncludedIndex ?? 0;
const lastIndex = () => snapshotEnd() + stored.log.length;
const entryAt = (index) => stored.log[index - snapshotEnd() - 1];
const entriesFrom = (index) => stored.log.slice(index - snapshotEnd() - 1);

function termAt(index) {
  if (index === snapshotEnd()) return stored.snapshot?.lastIncludedTerm ?? 0;
  return entryAt(index)?.term;
}

// Members are those that the newest entry about them names, committed or not (§6, and section 4.1 of Ongaro's thesis).

const isChange = (entry) => entry.command?.op === "members";
const members = () => stored.log.findLast(isChange)?.command.value ?? stored.snapshot?.data.members ?? firstMembers;
const others = () => members().filter((member) => member !== self);
const isMajority = (nodes) => 2 * members().filter((member) => nodes.has(member)).length > members().length;

// Start, elections (§5.2)

function init({ id, peers, members, maxLog: limit, currentTerm, votedFor, snapshot, log }) {
  [self, firstMembers, maxLog] = [id, members ?? [id, ...peers], limit ?? Infinity];
  stored = { currentTerm, votedFor, snapshot, log };
  volatile = { role: "follower", leader: null, clients: new Set(), reads: [] };
  restore();
  restartElectionTimer();
}

function restartElectionTimer() {
  volatile.wakeAt = now + 150 + 150 * random;
}

function follow(term, leader) {
  if (term > stored.currentTerm) {
    Object.assign(stored, { currentTerm: term, votedFor: null });
    store();
  }
  // The timer of a leader is set for its next heartbeat.
  if (volatile.role === "leader") restartElectionTimer();
  Object.assign(volatile, { role: "follower", leader, reads: [] });
}

// Until its removal is committed, this node may have the only log that can win (section 4.2.2 of the thesis).
function isLeaving() {
  const before = stored.log.filter(isChange).at(-2)?.command.value ?? stored.snapshot?.data.members ?? firstMembers;
  return before.includes(self) && entriesFrom(volatile.commitIndex + 1).some(isChange);
}

function wake() {
  if (volatile.role === "leader") replicate();
  else if (members().includes(self) || isLeaving()) campaign();
  else restartElectionTimer();
}

function campaign() {
  Object.assign(stored, { currentTerm: stored.currentTerm + 1, votedFor: self });
  store();
  Object.assign(volatile, { role: "candidate", leader: null, votes: new Set([self]) });
  restartElectionTimer();
  const last = { lastLogIndex: lastIndex(), lastLogTerm: termAt(lastIndex()) };
  for (const peer of others()) send(peer, "RequestVote", { candidateId: self, ...last });
}

function requestVote({ from, term, lastLogIndex, lastLogTerm }) {
  const isFree = stored.votedFor === null || stored.votedFor === from;
  const ownTerm = termAt(lastIndex());
  // The candidate has everything that is committed (§5.4.1).
  const isUpToDate = lastLogTerm > ownTerm || (lastLogTerm === ownTerm && lastLogIndex >= lastIndex());
  const voteGranted = term === stored.currentTerm && isFree && isUpToDate;
  if (voteGranted) {
    stored.votedFor = from;
    store();
    restartElectionTimer();
  }
  send(from, "RequestVoteReply", { voteGranted });
}

function countVote({ from, term, voteGranted }) {
  if (volatile.role !== "candidate" || term !== stored.currentTerm || !voteGranted) return;
  volatile.votes.add(from);
  if (isMajority(volatile.votes)) lead();
}

function lead() {
  Object.assign(volatile, { role: "leader", leader: self, round: 0, followers: {} });
  // Only an entry of its own term tells a leader which older ones are committed (§5.4.2, §8).
  append(null);
}

// Replication (§5.3)

const follower = (peer) => (volatile.followers[peer] ??= { next: lastIndex() + 1, match: 0, round: 0 });

function command({ command }) {
  if (volatile.role !== "leader") return print("redirect", { id: command.id, leader: volatile.leader });
  // One change at a time, and none before this leader has committed something.
  const isEarly = () => termAt(volatile.commitIndex) !== stored.currentTerm;
  const isChanging = () => entriesFrom(volatile.commitIndex + 1).some(isChange);
  if (command.op === "members" && (isEarly() || isChanging())) return print("redirect", { id: command.id, leader: null });
  if (command.op === "get") return read(command);
  volatile.clients.add(command.id);
  append(command);
}

function append(command) {
  stored.log.push({ term: stored.currentTerm, command });
  store();
  replicate();
}

function replicate() {
  for (const peer of others()) replicateTo(peer);
  volatile.wakeAt = now + HEARTBEAT;
}

function replicateTo(peer) {
  const prevLogIndex = follower(peer).next - 1;
  const common = { leaderId: self, extra: { round: volatile.round } };
  // What the follower needs is not in the log any more (§7).
  if (prevLogIndex < snapshotEnd()) return send(peer, "InstallSnapshot", { ...common, ...stored.snapshot });
  const prevLogTerm = termAt(prevLogIndex);
  const entries = entriesFrom(prevLogIndex + 1);
  send(peer, "AppendEntries", { ...common, prevLogIndex, prevLogTerm, entries, leaderCommit: volatile.commitIndex });
}

function appendEntries({ from, term, prevLogIndex, prevLogTerm, entries, leaderCommit, extra }) {
  // An old message says nothing of who leads now, so its round does not go back.
  if (term < stored.currentTerm) return send(from, "AppendEntriesReply", { success: false, matchIndex: 0 });
  const reply = (success, matchIndex) => send(from, "AppendEntriesReply", { success, matchIndex, extra });
  follow(term, from);
  restartElectionTimer();
  // The snapshot covers committed entries: the leader has the same.
  const covered = Math.max(0, snapshotEnd() - prevLogIndex);
  if (covered === 0 && termAt(prevLogIndex) !== prevLogTerm) {
    // Everything from here on is missing or wrong: the leader can go back there at once.
    return reply(false, Math.min(prevLogIndex - 1, lastIndex()));
  }
  // Only what contradicts the leader is removed: an old message must not shorten the log.
  const differs = entries.findIndex((entry, at) => at >= covered && termAt(prevLogIndex + 1 + at) !== entry.term);
  if (differs !== -1) {
    stored.log.splice(prevLogIndex + differs - snapshotEnd(), Infinity, ...entries.slice(differs));
    store();
  }
  const matchIndex = prevLogIndex + entries.length;
  commit(Math.min(leaderCommit, matchIndex));
  reply(true, matchIndex);
}

function countCopy({ from, term, success = true, matchIndex, extra = { round: 0 } }) {
  if (volatile.role !== "leader" || term !== stored.currentTerm) return;
  const known = follower(from);
  known.round = Math.max(known.round, extra.round);
  if (success) {
    known.match = Math.max(known.match, matchIndex);
    known.next = Math.max(known.next, matchIndex + 1);
    advanceCommit();
  } else {
    // A late refusal does not move `next` back below what is known to match.
    known.next = Math.max(known.match, Math.min(known.next - 2, matchIndex)) + 1;
    replicateTo(from);
  }
  answerReads();
}

// This node, and the others of which something is known.
const itselfAnd = (isKnown) => new Set([self, ...others().filter((peer) => isKnown(follower(peer)))]);

function advanceCommit() {
  let index = lastIndex();
  while (index > volatile.commitIndex && !isMajority(itselfAnd(({ match }) => match >= index))) index -= 1;
  // Entries of earlier terms are committed by one of this term (§5.4.2).
  if (termAt(index) === stored.currentTerm) commit(index);
}

// The state machine: a map, and the answers that clients may ask for a second time (§8)

function restore() {
  const { state, answers } = stored.snapshot?.data ?? { state: [], answers: [] };
  Object.assign(volatile, { state: new Map(state), answers: new Map(answers), commitIndex: snapshotEnd() });
}

function commit(index) {
  while (volatile.commitIndex < index) {
    volatile.commitIndex += 1;
    const { command } = entryAt(volatile.commitIndex);
    if (command === null) continue;
    const value = apply(command);
    if (volatile.clients.delete(command.id)) print("answer", { id: command.id, value });
  }
  if (volatile.commitIndex - snapshotEnd() > maxLog) takeSnapshot();
}

function apply({ id, op, key, value }) {
  // A command that was sent twice takes effect once.
  if (!volatile.answers.has(id)) {
    if (op === "put") volatile.state.set(key, value);
    volatile.answers.set(id, null);
  }
  return volatile.answers.get(id);
}

// Reads (§8): a majority confirms, after the client has asked, that this node still leads

function read({ id, key }) {
  volatile.round += 1;
  volatile.reads.push({ id, key, round: volatile.round });
  replicate();
}

function answerReads() {
  // Before that, it may not know of everything that is committed.
  if (termAt(volatile.commitIndex) !== stored.currentTerm) return;
  const isConfirmed = ({ round }) => isMajority(itselfAnd((follower) => follower.round >= round));
  for (const { id, key } of volatile.reads.filter(isConfirmed)) {
    print("answer", { id, value: volatile.state.get(key) ?? null });
  }
  volatile.reads = volatile.reads.filter((one) => !isConfirmed(one));
}

// Snapshots (§7)

function takeSnapshot() {
  const lastIncludedIndex = volatile.commitIndex;
  const lastIncludedTerm = termAt(lastIncludedIndex);
  const log = entriesFrom(lastIncludedIndex + 1);
  const covered = stored.log.slice(0, stored.log.length - log.length).findLast(isChange);
  const data = {
    state: [...volatile.state],
    answers: [...volatile.answers],
    members: covered?.command.value ?? stored.snapshot?.data.members ?? firstMembers,
  };
  Object.assign(stored, { snapshot: { lastIncludedIndex, lastIncludedTerm, data }, log });
  store();
}

function installSnapshot({ from, term, lastIncludedIndex, lastIncludedTerm, data, extra }) {
  if (term < stored.currentTerm) return send(from, "InstallSnapshotReply", { matchIndex: 0 });
  follow(term, from);
  restartElectionTimer();
  if (lastIncludedIndex > volatile.commitIndex) {
    // What follows the snapshot stays if the log has the entry that the snapshot ends with.
    const log = termAt(lastIncludedIndex) === lastIncludedTerm ? entriesFrom(lastIncludedIndex + 1) : [];
    Object.assign(stored, { snapshot: { lastIncludedIndex, lastIncludedTerm, data }, log });
    store();
    restore();
  }
  send(from, "InstallSnapshotReply", { matchIndex: lastIncludedIndex, extra });
}

const handlers = {
  init,
  wake,
  command,
  RequestVote: requestVote,
  RequestVoteReply: countVote,
  AppendEntries: appendEntries,
  AppendEntriesReply: countCopy,
  InstallSnapshot: installSnapshot,
  InstallSnapshotReply: countCopy,
};

function take(line) {
  const message = JSON.parse(line);
  ({ time: now, random } = message);
  lines = [];
  // Whoever hears of a newer term follows (§5.1).
  if (message.term > stored?.currentTerm) follow(message.term, null);
  handlers[message.type](message);
  const { role, commitIndex, wakeAt } = volatile;
  print("done", { role, commitIndex, wakeAt });
  process.stdout.write(lines.join("\n") + "\n");
}

require("node:readline").createInterface({ input: process.stdin }).on("line", take);
