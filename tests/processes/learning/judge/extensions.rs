//! Correct extensions of `examples/raft-in-javascript/raft.js`, as real Rafts have them. They can be combined.

use super::variants::Variant;

pub const EXTENSIONS: &[Variant] =
    &[BATCHES, PROBES, SHARED_ROUNDS, CHECK_QUORUM, LEASES, PRE_VOTE, SNAPSHOT_PAUSE, CONFLICT_HINTS];

pub const BATCHES: Variant = Variant {
    what: "small batches",
    swaps: &[
        ("entriesFrom(prevLogIndex + 1)", "entriesFrom(prevLogIndex + 1).slice(0, 3)"),
        ("  if (success) {", "  if (success) {\n    const isFull = matchIndex >= known.next + 2;"),
        (
            "    advanceCommit();",
            "    advanceCommit();\n    if (isFull && known.next <= lastIndex()) replicateTo(from);",
        ),
    ],
};

pub const PROBES: Variant = Variant {
    what: "empty probes",
    swaps: &[
        ("const entries = ", "const entries = !follower(peer).isFound ? [] : "),
        (
            "    advanceCommit();",
            "    advanceCommit();
    if (!known.isFound) {
      known.isFound = true;
      replicateTo(from);
    }",
        ),
    ],
};

/// A follower names the entry before its conflicting term, and the leader relies on that to go back.
pub const CONFLICT_HINTS: Variant = Variant {
    what: "hints that skip a term",
    swaps: &[
        ("Math.min(prevLogIndex - 1, lastIndex())", "hint(prevLogIndex)"),
        ("known.next - 2", "known.next - 1"),
        (
            "function countCopy(",
            "function hint(refused) {
  if (refused > lastIndex()) return lastIndex();
  for (let index = refused - 1; ; index -= 1) {
    if (index <= volatile.commitIndex || termAt(index) !== termAt(refused)) return index;
  }
}

function countCopy(",
        ),
    ],
};

pub const SHARED_ROUNDS: Variant = Variant {
    what: "reads that share a heartbeat",
    swaps: &[("round: volatile.round });\n  replicate();", "round: volatile.round });")],
};

pub const CHECK_QUORUM: Variant = Variant {
    what: "check-quorum",
    swaps: &[
        ("function lead() {", "function lead() {\n  volatile.checkedAt = now;"),
        ("const known = follower(from);", "const known = follower(from);\n  known.heardAt = now;"),
        (
            "function wake() {",
            r#"function wake() {
  if (volatile.role === "leader" && now >= volatile.checkedAt + 150) {
    if (!isMajority(itselfAnd(({ heardAt }) => heardAt > volatile.checkedAt))) return follow(stored.currentTerm, null);
    volatile.checkedAt = now;
  }"#,
        ),
    ],
};

/// A follower ignores candidates for 150 ms after it has started, or has heard a leader.
pub const LEASES: Variant = Variant {
    what: "leases",
    swaps: &[
        ("extra: { round: volatile.round }", "extra: { round: volatile.round, sentAt: now }"),
        (
            "const known = follower(from);",
            "const known = follower(from);\n  known.lease = Math.max(known.lease ?? 0, (extra.sentAt ?? -140) + 140);",
        ),
        ("clients: new Set(),", "clients: new Set(), promisedAt: now,"),
        (
            "function follow(term, leader) {",
            "function follow(term, leader) {\n  if (leader) volatile.promisedAt = now;",
        ),
        ("const handlers = {", "const handlers = {\n  ignored() {},"),
        (
            "  lines = [];",
            r#"  lines = [];
  const isPromised = now < volatile?.promisedAt + 150;
  if (message.type === "RequestVote" && isPromised) Object.assign(message, { type: "ignored", term: 0 });"#,
        ),
        (
            "function read({ id, key }) {",
            r#"function read({ id, key }) {
  const hasLease = isMajority(itselfAnd(({ lease }) => now < lease));
  if (hasLease && termAt(volatile.commitIndex) === stored.currentTerm) {
    return print("answer", { id, value: volatile.state.get(key) ?? null });
  }"#,
        ),
    ],
};

/// The protocol has no message for pre-votes, so they travel in `extra` of refusals of term 0.
pub const PRE_VOTE: Variant = Variant {
    what: "pre-vote",
    swaps: &[
        (") campaign();", ") preCampaign();"),
        ("function follow(term, leader) {", "function follow(term, leader) {\n  volatile.preVotes = null;"),
        (
            "RequestVoteReply: countVote,",
            "RequestVoteReply: (line) => (!line.extra ? countVote(line) : preVote(line.from, line.extra)),",
        ),
        (
            "function campaign() {",
            r#"function sendPre(to, fields) {
  send(to, "RequestVoteReply", { term: 0, voteGranted: false, extra: { term: stored.currentTerm, ...fields } });
}

function preCampaign() {
  Object.assign(volatile, { role: "follower", leader: null, preVotes: new Set([self]) });
  restartElectionTimer();
  for (const peer of others()) sendPre(peer, { last: [termAt(lastIndex()), lastIndex()] });
}

function preVote(from, { term, last, isGranted }) {
  if (last) {
    const isComplete = (last[0] - termAt(lastIndex()) || last[1] - lastIndex()) >= 0;
    return sendPre(from, { isGranted: isComplete && term >= stored.currentTerm });
  }
  if (term > stored.currentTerm) follow(term, null);
  else if (isGranted && volatile.preVotes && isMajority(volatile.preVotes.add(from))) campaign();
}

function campaign() {
  volatile.preVotes = null;"#,
        ),
    ],
};

/// While a snapshot is under way, its receiver gets only heartbeats.
pub const SNAPSHOT_PAUSE: Variant = Variant {
    what: "one snapshot at a time",
    swaps: &[(
        "  // What the follower needs",
        r#"  if (prevLogIndex < snapshotEnd()) {
    const { sent } = follower(peer);
    if (sent && follower(peer).match < sent.index && now < sent.at + 200) {
      return send(peer, "AppendEntries", { ...common, prevLogIndex: 0, prevLogTerm: 0, entries: [], leaderCommit: 0 });
    }
    follower(peer).sent = { index: snapshotEnd(), at: now };
  }
  // What the follower needs"#,
    )],
};

/// A reply or a timeout frees the window. It replaces `BATCHES`, so it is not among the `EXTENSIONS`.
pub const WINDOW: Variant = Variant {
    what: "at most 128 entries in flight",
    swaps: &[
        ("match: 0, round: 0 }", "match: 0, round: 0, inFlight: 0 }"),
        (
            "function replicateTo(peer) {\n",
            "function replicateTo(peer) {\n  if (now >= follower(peer).reservedAt + HEARTBEAT) follower(peer).inFlight = 0;\n  if (follower(peer).inFlight >= 128) return;\n",
        ),
        (
            "entriesFrom(prevLogIndex + 1);",
            "entriesFrom(prevLogIndex + 1).slice(0, 128 - follower(peer).inFlight);\n  follower(peer).inFlight += entries.length;\n  follower(peer).reservedAt = now;",
        ),
        ("const known = follower(from);", "const known = follower(from);\n  known.inFlight = 0;"),
    ],
};
