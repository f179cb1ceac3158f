//! Bugs that were reported in real Rafts, as replacements in `examples/raft-in-javascript/raft.js`.
//!
//! Each has the cause that its source describes, adapted to the example. `core.md` names the test that catches it in
//! raftctl's own core.

use super::extensions::{
    BATCHES, CHECK_QUORUM, CONFLICT_HINTS, LEASES, PRE_VOTE, PROBES, SHARED_ROUNDS, SNAPSHOT_PAUSE, WINDOW,
};
use super::variants::Variant;

pub struct RealBug {
    pub what: &'static str,
    /// An issue or a pull request on GitHub.
    pub source: &'static str,
    /// A level that finds the bug.
    pub level: u8,
    /// What the example needs before it can have the bug.
    pub extensions: &'static [Variant],
    /// Texts that occur once in the extended example, each with its replacement.
    pub swaps: &'static [(&'static str, &'static str)],
}

pub const REAL_BUGS: &[RealBug] = &[
    RealBug {
        what: "does not draw a new election timeout after a split vote",
        source: "async-raft/async-raft#50",
        level: 1,
        extensions: &[],
        swaps: &[("150 * random", "150 * (volatile.random ??= random)")],
    },
    RealBug {
        what: "answers only the last of the reads that one reply confirms",
        source: "tikv/tikv#4071",
        level: 2,
        extensions: &[SHARED_ROUNDS],
        swaps: &[("volatile.reads.filter(isConfirmed)", "volatile.reads.filter(isConfirmed).slice(-1)")],
    },
    RealBug {
        what: "counts votes instead of voters",
        source: "ktoso/akka-raft#45",
        level: 3,
        extensions: &[],
        swaps: &[(
            "volatile.votes.add(from);",
            "volatile.votes.add(others().find((peer) => !volatile.votes.has(peer)));",
        )],
    },
    RealBug {
        what: "does not check the term of a vote",
        source: "ktoso/akka-raft#46",
        level: 3,
        extensions: &[],
        swaps: &[(r#""candidate" || term !== stored.currentTerm"#, r#""candidate""#)],
    },
    RealBug {
        what: "a candidate that finds the leader of its term may vote again",
        source: "ktoso/akka-raft#56",
        level: 3,
        extensions: &[],
        swaps: &[(
            "  // The timer of a leader",
            r#"  if (volatile.role === "candidate") stored.votedFor = null;
  // The timer of a leader"#,
        )],
    },
    RealBug {
        what: "erases its log after `prevLogIndex` without a conflict",
        source: "zhebrak/raftos#26",
        level: 3,
        extensions: &[],
        swaps: &[(" && termAt(prevLogIndex + 1 + at) !== entry.term", "")],
    },
    RealBug {
        what: "counts a late pre-vote as a vote",
        source: "canonical/raft#196",
        level: 3,
        extensions: &[PRE_VOTE],
        swaps: &[
            ("{ isGranted: isComplete &&", "{ nextTerm: term + 1, isGranted: isComplete &&"),
            ("{ term, last, isGranted }) {", "{ term, last, isGranted, nextTerm }) {"),
            (
                "  else if (isGranted && volatile.preVotes",
                r#"  else if (volatile.role === "candidate") countVote({ from, term: nextTerm, voteGranted: isGranted });
  else if (isGranted && volatile.preVotes"#,
            ),
        ],
    },
    RealBug {
        what: "adopts the lower commit index of a new leader",
        source: "bakwc/PySyncObj#166",
        level: 4,
        extensions: &[],
        swaps: &[(
            "  commit(Math.min(leaderCommit",
            "  volatile.commitIndex = Math.min(volatile.commitIndex, leaderCommit);
  commit(Math.min(leaderCommit",
        )],
    },
    RealBug {
        what: "restarts with its log, but in term 0",
        source: "bakwc/PySyncObj#202",
        level: 4,
        extensions: &[],
        swaps: &[("stored = { currentTerm, votedFor,", "stored = { currentTerm: 0, votedFor: null,")],
    },
    RealBug {
        what: "lost appends use up a follower's window for ever",
        source: "matrixarkai/TemporalStore#114",
        level: 4,
        extensions: &[PRE_VOTE, WINDOW],
        swaps: &[("  if (now >= follower(peer).reservedAt + HEARTBEAT) follower(peer).inFlight = 0;\n", "")],
    },
    RealBug {
        what: "commits an old entry before its no-op entry has a majority",
        source: "bakwc/PySyncObj#169",
        level: 5,
        extensions: &[BATCHES],
        swaps: &[("if (termAt(index) === stored.currentTerm) commit", "commit")],
    },
    RealBug {
        what: "a voter compares only the last indexes",
        source: "sile/noraft#22",
        level: 5,
        extensions: &[],
        swaps: &[(
            "lastLogTerm > ownTerm || (lastLogTerm === ownTerm && lastLogIndex >= lastIndex())",
            "lastLogIndex >= lastIndex()",
        )],
    },
    RealBug {
        what: "a deposed leader rolls its log back to its commit index",
        source: "microsoft/CCF#5674",
        level: 5,
        extensions: &[],
        swaps: &[(
            "  // The timer of a leader",
            r#"  if (volatile.role === "leader") {
    stored.log.length = volatile.commitIndex;
    store();
  }
  // The timer of a leader"#,
        )],
    },
    RealBug {
        what: "an empty append commits the entries after `prevLogIndex`",
        source: "atomix/copycat#265",
        level: 5,
        extensions: &[PROBES],
        swaps: &[("Math.min(leaderCommit, matchIndex)", "Math.min(leaderCommit, lastIndex())")],
    },
    RealBug {
        what: "ignores all pre-vote messages of a node with a lower term",
        source: "etcd-io/etcd#8243",
        level: 5,
        extensions: &[PRE_VOTE],
        swaps: &[("  if (last) {", "  if (term < stored.currentTerm) return;\n  if (last) {")],
    },
    RealBug {
        what: "drops a pre-vote request of a lower term without a reply",
        source: "etcd-io/etcd#8501",
        level: 5,
        extensions: &[CHECK_QUORUM, PRE_VOTE],
        swaps: &[("  if (last) {", "  if (last) {\n    if (term < stored.currentTerm) return;")],
    },
    RealBug {
        what: "a leader that resigns without a majority erases its vote",
        source: "hazelcast/hazelcast#16643",
        level: 5,
        extensions: &[CHECK_QUORUM],
        swaps: &[(
            "return follow(stored.currentTerm, null);",
            "return (stored.votedFor = null), store(), follow(stored.currentTerm, null);",
        )],
    },
    // The same bug in memory only. A no-op entry would prevent the second vote, because no rival's log has it.
    RealBug {
        what: "a leader without a no-op entry resigns, and votes again in its term",
        source: "hazelcast/hazelcast#16643",
        level: 5,
        extensions: &[CHECK_QUORUM],
        swaps: &[
            ("append(null);", "replicate();"),
            (
                "return follow(stored.currentTerm, null);",
                "return (stored.votedFor = null), follow(stored.currentTerm, null);",
            ),
        ],
    },
    RealBug {
        what: "a follower looks back only 50 entries for its hint",
        source: "databendlabs/databend#3914",
        level: 5,
        extensions: &[CONFLICT_HINTS],
        swaps: &[(
            "refused - 1; ; index -= 1) {",
            "refused - 1; ; index -= 1) {\n    if (index < refused - 50) return lastIndex();",
        )],
    },
    RealBug {
        what: "commits the most frequent `matchIndex`",
        source: "ktoso/akka-raft#42",
        level: 6,
        extensions: &[],
        swaps: &[(
            "  // Entries of earlier terms are",
            "  const matches = [lastIndex(), ...others().map((peer) => follower(peer).match)].sort((a, b) => a - b);
  const count = (match) => matches.filter((other) => other === match).length;
  index = matches.reduce((best, match) => (count(match) > count(best) ? match : best));
  // Entries of earlier terms are",
        )],
    },
    RealBug {
        what: "a diverged follower reports no progress for a batch that it already has",
        source: "yugabyte/yugabyte-db#8879",
        level: 6,
        extensions: &[BATCHES],
        swaps: &[
            (
                "Math.min(prevLogIndex - 1, lastIndex())",
                "lastIndex() < prevLogIndex ? lastIndex() : volatile.commitIndex",
            ),
            (
                "  reply(true, matchIndex);",
                "  reply(true, differs === -1 && termAt(lastIndex()) !== term ? prevLogIndex : matchIndex);",
            ),
        ],
    },
    RealBug {
        what: "only the node that took a write recognises its retry",
        source: "CurvineIO/curvine#676",
        level: 7,
        extensions: &[],
        swaps: &[(
            "    const value = apply(command);",
            "    const value = apply(command);
    if (!volatile.clients.has(command.id)) volatile.answers.delete(command.id);",
        )],
    },
    RealBug {
        what: "a retry waits for ever if a new leader has not yet applied the first attempt",
        source: "atomix/atomix#466",
        level: 7,
        extensions: &[],
        swaps: &[
            (
                "  volatile.clients.add(command.id);",
                "  const isInherited = (entry) => entry.command?.id === command.id && entry.term < stored.currentTerm;
  if (entriesFrom(volatile.commitIndex + 1).some(isInherited)) volatile.queued.add(command.id);
  if (volatile.queued.has(command.id)) return;
  volatile.clients.add(command.id);",
            ),
            ("followers: {}", "followers: {}, queued: new Set()"),
        ],
    },
    RealBug {
        what: "forgets a command after 60 s, although its client still repeats it",
        source: "apache/ratis#915",
        level: 7,
        extensions: &[],
        swaps: &[
            (
                "if (!volatile.answers.has(id)) {",
                "if (!volatile.answers.has(id) || now >= volatile.answers.get(id) + 60_000) {",
            ),
            ("volatile.answers.set(id, null);", "volatile.answers.set(id, now);"),
            ("return volatile.answers.get(id);", "return null;"),
        ],
    },
    RealBug {
        what: "appends compacted entries again if `prevLogIndex` is 0",
        source: "RedisLabs/raft#49",
        level: 8,
        extensions: &[],
        swaps: &[(
            "  // The snapshot covers committed",
            "  if (prevLogIndex === 0 && snapshotEnd() > 0 && entries.length > 0) {
    stored.log.push(...entries);
    store();
  }
  // The snapshot covers committed",
        )],
    },
    RealBug {
        what: "rejects a snapshot that is shorter than its diverged log",
        source: "RedisLabs/raft#49",
        level: 8,
        extensions: &[],
        swaps: &[(
            "  if (lastIncludedIndex > volatile.commitIndex) {",
            "  if (lastIncludedIndex > volatile.commitIndex) {
    if (lastIncludedIndex < lastIndex() && termAt(lastIncludedIndex) !== lastIncludedTerm) return;",
        )],
    },
    RealBug {
        what: "a voter whose whole log is compacted takes its last term for 0",
        source: "eBay/NuRaft#668",
        level: 8,
        extensions: &[],
        swaps: &[("const ownTerm = termAt(lastIndex());", "const ownTerm = stored.log.at(-1)?.term ?? 0;")],
    },
    RealBug {
        what: "a candidate whose whole log is compacted sends `lastLogTerm` 0",
        source: "RedisLabs/raft#2",
        level: 8,
        extensions: &[],
        swaps: &[("lastLogTerm: termAt(lastIndex())", "lastLogTerm: stored.log.at(-1)?.term ?? 0")],
    },
    RealBug {
        what: "refuses the entries that directly follow its snapshot",
        source: "jgroups-extras/jgroups-raft#103",
        level: 8,
        extensions: &[],
        swaps: &[("termAt(prevLogIndex) !== prevLogTerm", "(entryAt(prevLogIndex)?.term ?? 0) !== prevLogTerm")],
    },
    RealBug {
        what: "keeps a log that conflicts with the snapshot that it installs",
        source: "hashicorp/raft#697",
        level: 8,
        extensions: &[],
        swaps: &[
            (
                "termAt(lastIncludedIndex) === lastIncludedTerm ? entriesFrom(lastIncludedIndex + 1) : []",
                "entriesFrom(lastIncludedIndex + 1);
    volatile.kept = { [lastIncludedIndex]: termAt(lastIncludedIndex) }",
            ),
            (
                "termAt(prevLogIndex) !== prevLogTerm",
                "(volatile.kept?.[prevLogIndex] ?? termAt(prevLogIndex)) !== prevLogTerm",
            ),
            ("    replicateTo(from);\n", "    if (known.next - 1 > known.match) replicateTo(from);\n"),
        ],
    },
    RealBug {
        what: "drops matching entries after the snapshot that it installs",
        source: "etcd-io/etcd#1763",
        level: 8,
        extensions: &[],
        swaps: &[("termAt(lastIncludedIndex) === lastIncludedTerm ? entriesFrom(lastIncludedIndex + 1) : []", "[]")],
    },
    RealBug {
        what: "refuses an append that starts within its snapshot, and the leader takes the refusal for a late one",
        source: "scylladb/scylladb#9552",
        level: 8,
        extensions: &[],
        swaps: &[
            (
                "  if (covered === 0 &&",
                "  if (covered > 0) return reply(false, prevLogIndex);
  if (covered === 0 &&",
            ),
            ("  } else {\n    // A late", "  } else if (known.next - 1 > known.match) {\n    // A late"),
        ],
    },
    RealBug {
        what: "never sends a lost snapshot again",
        source: "etcd-io/etcd#12695",
        level: 8,
        extensions: &[SNAPSHOT_PAUSE],
        swaps: &[(" && now < sent.at + 200", "")],
    },
    RealBug {
        what: "gives an installed snapshot the term of the entry after it",
        source: "ArcadeData/arcadedb#5356",
        level: 8,
        extensions: &[],
        swaps: &[
            (
                "{ ...common, ...stored.snapshot }",
                "{ ...common, ...stored.snapshot, extra: { ...common.extra, nextTerm: stored.log[0]?.term } }",
            ),
            (
                "entriesFrom(lastIncludedIndex + 1) : [];",
                "entriesFrom(lastIncludedIndex + 1) : [];
    lastIncludedTerm = extra.nextTerm ?? lastIncludedTerm;",
            ),
        ],
    },
    RealBug {
        what: "a late snapshot reverts its state, but not its applied index",
        source: "databendlabs/openraft#543",
        level: 8,
        extensions: &[],
        swaps: &[("    restore();\n  }", "    restore();\n  }\n  volatile.state = new Map(data.state);")],
    },
    RealBug {
        what: "keeps its old commit index when it installs a snapshot",
        source: "wenweihu86/raft-java#60",
        level: 8,
        extensions: &[],
        swaps: &[("    restore();\n  }", "    volatile.state = new Map(data.state);\n  }")],
    },
    RealBug {
        what: "sends `prevLogTerm` 0 for a compacted entry, and a follower does not check term 0",
        source: "atomix/atomix#1036",
        level: 8,
        extensions: &[],
        swaps: &[
            ("const prevLogTerm = termAt(prevLogIndex);", "const prevLogTerm = entryAt(prevLogIndex)?.term ?? 0;"),
            (
                "termAt(prevLogIndex) !== prevLogTerm",
                "(prevLogTerm === 0 ? prevLogIndex > lastIndex() : termAt(prevLogIndex) !== prevLogTerm)",
            ),
        ],
    },
    RealBug {
        what: "does not campaign after it has installed a snapshot, until it hears of a newer term",
        source: "seaweedfs/seaweedfs#6067",
        level: 8,
        extensions: &[],
        swaps: &[
            ("    restore();\n  }", "    restore();\n    volatile.snapshotTerm = term;\n  }"),
            (
                "  else if (members().includes(self)",
                "  else if (volatile.snapshotTerm === stored.currentTerm) restartElectionTimer();\n  else if (members().includes(self)",
            ),
        ],
    },
    RealBug {
        what: "a new leader reads at its outdated commit index",
        source: "etcd-io/etcd#7331",
        level: 9,
        extensions: &[],
        swaps: &[("  if (termAt(volatile.commitIndex) !== stored.currentTerm) return;\n", "")],
    },
    RealBug {
        what: "the quorum for a read is one node too small",
        source: "async-raft/async-raft#143",
        level: 9,
        extensions: &[],
        swaps: &[
            (
                "isMajority(itselfAnd((follower) => follower.round >= round))",
                "itselfAnd((follower) => follower.round >= round).size >= members().length >> 1",
            ),
            (
                "round: volatile.round });\n  replicate();",
                "round: volatile.round });\n  replicate();\n  answerReads();",
            ),
        ],
    },
    RealBug {
        what: "trusts its lease until a periodic check makes it step down",
        source: "sofastack/sofa-jraft#34",
        level: 9,
        extensions: &[CHECK_QUORUM, LEASES],
        swaps: &[("isMajority(itselfAnd(({ lease }) => now < lease))", "true")],
    },
    RealBug {
        what: "a follower votes while its leader has a lease",
        source: "sofastack/sofa-jraft#25",
        level: 9,
        extensions: &[LEASES],
        swaps: &[("now < volatile?.promisedAt + 150", "false")],
    },
    RealBug {
        what: "a restart forgets the promise behind its leader's lease",
        source: "tikv/tikv#15035",
        level: 9,
        extensions: &[LEASES],
        swaps: &[("promisedAt: now,", "promisedAt: -Infinity,")],
    },
    RealBug {
        what: "changes the members before it has committed an entry of its term",
        source: "atomix/copycat#23",
        level: 10,
        extensions: &[],
        swaps: &[("(isEarly() || isChanging())", "isChanging()")],
    },
    RealBug {
        what: "a leader that removes itself still counts its own copy",
        source: "RedisLabs/raft#13",
        level: 10,
        extensions: &[],
        swaps: &[(
            "isMajority(itselfAnd(({ match }) => match >= index))",
            "(2 * itselfAnd(({ match }) => match >= index).size > members().length)",
        )],
    },
    RealBug {
        what: "half of an even number of members can commit",
        source: "andrewjstone/rafter#16",
        level: 10,
        extensions: &[],
        swaps: &[(
            "isMajority(itselfAnd(({ match }) => match >= index))",
            "(2 * members().filter((id) => id === self || follower(id).match >= index).length >= members().length)",
        )],
    },
    RealBug {
        what: "does not campaign while its removal is uncommitted",
        source: "cowsql/raft#150",
        level: 10,
        extensions: &[],
        swaps: &[(" || isLeaving()", "")],
    },
    RealBug {
        what: "votes only for nodes that it knows as members",
        source: "RedisLabs/raft#50",
        level: 10,
        extensions: &[],
        swaps: &[("isFree && isUpToDate", "isFree && isUpToDate && members().includes(from)")],
    },
    RealBug {
        what: "a restart forgets an uncommitted change at the end of its log",
        source: "camunda/camunda#57389",
        level: 10,
        extensions: &[],
        swaps: &[
            ("reads: [] };", "reads: [], forgotten: log.at(-1) };"),
            (
                "const members = () => stored.log.findLast(isChange)",
                "const isKnown = (entry, at) => entry !== volatile.forgotten || at < volatile.commitIndex;
const members = () => stored.log.filter(isKnown).findLast(isChange)",
            ),
        ],
    },
    RealBug {
        what: "stays inactive after a restart with its own uncommitted removal",
        source: "camunda/camunda#60087",
        level: 10,
        extensions: &[],
        swaps: &[
            (
                "reads: [] };",
                "reads: [], commitIndex: 0 };
  volatile.isInactive = isLeaving() && !log.findLast(isChange).command.value.includes(self);",
            ),
            (
                "  handlers[message.type](message);",
                r#"  if (volatile?.isInactive && message.type !== "init") restartElectionTimer();
  else handlers[message.type](message);"#,
            ),
        ],
    },
    RealBug {
        what: "recognises a retry only while the first attempt is in its log",
        source: "KanishJebaMathewM/Truxify#15677",
        level: 11,
        extensions: &[],
        swaps: &[("  const data = {", "  volatile.answers.clear();\n  const data = {")],
    },
    RealBug {
        what: "keeps its old members when it installs a snapshot",
        source: "apache/ratis#253",
        level: 11,
        extensions: &[],
        swaps: &[(
            "    // What follows the snapshot stays",
            "    if (termAt(lastIncludedIndex) !== lastIncludedTerm) data = { ...data, members: members() };\n    // What follows the snapshot stays",
        )],
    },
];
