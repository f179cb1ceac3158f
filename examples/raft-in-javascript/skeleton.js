// The beginning of a Raft, for you to finish. Save it as raft.js, then judge it:
//
//     raftctl judge -- node raft.js
//
// docs/learn/walkthrough.md says what to write for each level, and docs/learn/judge.md describes the protocol.
//
// Runs must be repeatable. Use no timers or promises, and take the time and randomness from this.now and this.random.
// Debug with console.error. Note that sort() compares numbers as text, unless you pass (a, b) => a - b.
/* eslint no-unused-vars: "off" */
"use strict";

/** @typedef {{id: number, op: "put" | "get" | "members", key?: string, value?: string | string[]}} Command */
/** @typedef {{term: number, command: Command | null}} Entry */
/** @typedef {{lastIncludedIndex: number, lastIncludedTerm: number, data: any}} Snapshot */

const HEARTBEAT_INTERVAL = 50; // milliseconds
const ELECTION_TIMEOUT = 150; // the minimum; the maximum is twice as long

// Holds all state. The judge reuses processes, so a global variable would survive a crash.
class RaftNode {
  // Runs at the first start, and after each crash. Levels 8 and 11 have `maxLog`, and 10 and 11 `members`.
  constructor({ id, peers, currentTerm, votedFor, log, snapshot, maxLog, members }) {
    this.id = id;
    /** @type {string[]} All other nodes. */
    this.peers = peers;

    // Persistent state. Call store() after a change, before you send anything.
    this.currentTerm = currentTerm;
    /** @type {string | null} */
    this.votedFor = votedFor;
    /** @type {Entry[]} The entry with index i is log[i - 1]. */
    this.log = log;
    /** @type {Snapshot | undefined} */
    this.snapshot = snapshot;

    // Volatile state.
    /** @type {"follower" | "candidate" | "leader"} */
    this.role = "follower";
    this.commitIndex = 0;
    this.wakeAt = 0; // the time of the next call of onWake()
  }

  // Runs before the handler of every request and reply.
  observeTerm(term) {
    // TODO level 1: if the term is newer, adopt it and become a follower.
  }

  onWake() {
    // TODO level 1: a leader sends heartbeats instead.
    this.startElection();
  }

  startElection() {
    this.role = "candidate";
    this.currentTerm += 1;
    this.votedFor = this.id;
    this.store();
    this.resetElectionTimer();
    const lastLogIndex = this.lastIndex();
    const lastLogTerm = this.termAt(lastLogIndex);
    for (const peer of this.peers) {
      send(peer, "RequestVote", { term: this.currentTerm, candidateId: this.id, lastLogIndex, lastLogTerm });
    }
  }

  onRequestVote(from, { term, candidateId, lastLogIndex, lastLogTerm }) {
    // TODO level 1: grant or refuse the vote.
  }

  onRequestVoteReply(from, { term, voteGranted }) {
    // TODO level 1: count the vote, and become leader with a majority.
  }

  onAppendEntries(from, { term, leaderId, prevLogIndex, prevLogTerm, entries, leaderCommit }) {
    // TODO level 1: follow the leader. Level 2: append its entries.
  }

  onAppendEntriesReply(from, { term, success, matchIndex }) {
    // TODO level 2: track the follower's log, and commit.
  }

  /** @param {Command} command */
  onCommand(command) {
    // TODO level 2: append the command, or redirect the client.
  }

  onInstallSnapshot(from, { term, leaderId, lastIncludedIndex, lastIncludedTerm, data }) {
    // TODO level 8. JSON.stringify writes a Map or a Set as {}, so put arrays into `data`.
  }

  onInstallSnapshotReply(from, { term, matchIndex }) {
    // TODO level 8
  }

  resetElectionTimer() {
    this.wakeAt = this.now + Math.floor(ELECTION_TIMEOUT * (1 + this.random));
  }

  lastIndex() {
    return this.log.length;
  }

  // The term of the entry with this index, or 0 if there is none.
  termAt(index) {
    return this.log[index - 1]?.term ?? 0;
  }

  // The protocol. You need not change anything below.

  store() {
    const { currentTerm, votedFor = null, log, snapshot } = this;
    emit("store", { currentTerm, votedFor, log, snapshot });
  }

  handle(input) {
    this.now = input.time;
    this.random = input.random;
    if (input.type === "init") this.resetElectionTimer();
    else if (input.type === "wake") this.onWake();
    else if (input.type === "command") this.onCommand(input.command);
    else {
      this.observeTerm(input.term);
      this[`on${input.type}`](input.from, input);
    }
    emit("done", { role: this.role, commitIndex: this.commitIndex, wakeAt: this.wakeAt });
  }
}

// Sends a message. Its fields are those that its handler takes.
function send(to, type, fields) {
  emit(type, { to, ...fields });
}

// Tells a client that its command was applied. The default is null because JSON.stringify omits undefined.
function answer(id, value = null) {
  emit("answer", { id, value });
}

// Refuses a command. The leader is another node, or null if it is unknown.
function redirect(id, leader = null) {
  emit("redirect", { id, leader });
}

const output = [];

function emit(type, fields) {
  output.push(JSON.stringify({ type, ...fields }));
}

// import() works both in CommonJS and in an ES module.
import("node:readline").then(({ createInterface }) => {
  let node;
  createInterface({ input: process.stdin }).on("line", line => {
    const input = JSON.parse(line);
    if (input.type === "init") node = new RaftNode(input);
    node.handle(input);
    process.stdout.write(output.splice(0).join("\n") + "\n");
  });
});
