//! The rule and the usual causes of each kind of failure.

use crate::Promise;

/// A kind of failure.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Topic {
    Broken(Promise),
    Exited,
    /// The output for an input did not end with one `done`.
    Unfinished,
    InvalidLine,
    NotDeterministic,
    OutOfTime,
}

impl Topic {
    pub fn rule(self) -> &'static str {
        self.text().rule
    }

    /// The usual causes, without those that only a later level can reveal.
    pub fn causes(self, level: usize) -> Vec<&'static str> {
        self.text().causes.iter().filter(|(first, _)| *first <= level).map(|(_, cause)| *cause).collect()
    }

    fn text(self) -> Text {
        match self {
            Topic::Broken(Promise::StableStorage) => STABLE_STORAGE,
            Topic::Broken(Promise::TermsRise) => TERMS_RISE,
            Topic::Broken(Promise::NewestTerm) => NEWEST_TERM,
            Topic::Broken(Promise::OneVote) => ONE_VOTE,
            Topic::Broken(Promise::Majority) => MAJORITY,
            Topic::Broken(Promise::ElectionSafety) => ELECTION_SAFETY,
            Topic::Broken(Promise::LogMatching) => LOG_MATCHING,
            Topic::Broken(Promise::Acceptance) => ACCEPTANCE,
            Topic::Broken(Promise::LeaderCompleteness) => LEADER_COMPLETENESS,
            Topic::Broken(Promise::CommittedKept) => COMMITTED_KEPT,
            Topic::Broken(Promise::StateMachineSafety) => STATE_MACHINE_SAFETY,
            Topic::Broken(Promise::Clients) => CLIENTS,
            Topic::Broken(Promise::QuietLeader) => QUIET_LEADER,
            Topic::Broken(Promise::Progress) => PROGRESS,
            Topic::Broken(Promise::Compaction) => COMPACTION,
            Topic::Broken(Promise::ReadsAlone) => READS_ALONE,
            Topic::Broken(Promise::OneChange) => ONE_CHANGE,
            Topic::Exited => EXITED,
            Topic::Unfinished => UNFINISHED,
            Topic::InvalidLine => INVALID_LINE,
            Topic::NotDeterministic => NOT_DETERMINISTIC,
            Topic::OutOfTime => OUT_OF_TIME,
        }
    }
}

struct Text {
    rule: &'static str,
    /// Each cause has the first level at which it matters.
    causes: &'static [(usize, &'static str)],
}

const STABLE_STORAGE: Text = Text {
    rule: "A node persists `currentTerm`, `votedFor` and its log before it sends a message that depends on them \
           (figure 2).",
    causes: &[
        (1, "The `store` line comes after the message."),
        (1, "One path changes the term, the vote or the log without a `store`. Check newer terms and client commands."),
        (2, "`matchIndex` in a reply is higher than `prevLogIndex` plus the number of entries."),
        (8, "InstallSnapshot carries the current state instead of the stored snapshot."),
    ],
};

const TERMS_RISE: Text = Text {
    rule: "`currentTerm` only increases, also across a restart (§5.1).",
    causes: &[
        (1, "The node adopts the term of a message without checking that it is newer."),
        (4, "The node ignores `currentTerm` in `init`."),
    ],
};

const NEWEST_TERM: Text = Text {
    rule: "A node that sees a newer term adopts it and becomes a follower. It rejects a request of an older term, \
           and each of its messages carries its current term (§5.1).",
    causes: &[
        (1, "Terms are compared in requests, but not in replies."),
        (1, "A handler returns before it compares the terms."),
        (1, "The new term is not stored."),
        (1, "A request of an older term is granted or accepted."),
        (1, "A message carries another term than `currentTerm`, such as that of an entry."),
        (1, "A candidate adopts the term, but stays a candidate."),
    ],
};

const ONE_VOTE: Text = Text {
    rule: "A node votes for at most one candidate in a term. A candidate has voted for itself (§5.2).",
    causes: &[
        (1, "`votedFor` is not checked, or not set when the vote is granted."),
        (1, "`votedFor` is cleared whenever the node becomes a follower. Only a newer term clears it."),
        (4, "The node ignores `votedFor` in `init`."),
        (5, "A leader that resigns without a majority clears `votedFor`, although its term goes on."),
    ],
};

const MAJORITY: Text = Text {
    rule: "A candidate becomes leader once more than half of all members have voted for it in its current term \
           (§5.2).",
    causes: &[
        (1, "The majority is computed from `peers`, which does not include the node itself."),
        (1, "A reply counts although `voteGranted` is false, or its term is older."),
        (1, "The votes of the previous election are kept."),
        (1, "A leader adopts a newer term without becoming a follower."),
        (3, "A duplicated reply counts twice. Keep a set of voters."),
        (10, "The members are not those of the newest `members` entry that is in the log now."),
        (11, "A snapshot lacks the members as of its last entry, or they are not loaded from it."),
    ],
};

const ELECTION_SAFETY: Text = Text {
    rule: "A term has at most one leader. Only that leader sends AppendEntries in it (§5.2).",
    causes: &[
        (1, "A leader adopts a newer term without becoming a follower."),
        (1, "A former leader still sends entries when it wakes or gets a reply."),
        (1, "A candidate counts refused, duplicated or old votes."),
        (10, "Two membership changes overlap."),
    ],
};

const LOG_MATCHING: Text = Text {
    rule: "A follower accepts entries only if it has the entry at `prevLogIndex` with `prevLogTerm`. It deletes a \
           conflicting entry and all that follow (§5.3).",
    causes: &[
        (1, "The check of `prevLogTerm` is missing, or is skipped for heartbeats."),
        (1, "Entries are appended at the end of the log, even if the log already has their index."),
        (1, "A conflicting entry is kept, or the entries after it are."),
        (3, "An entry is replaced in memory without a `store`."),
        (1, "`matchIndex` is the length of the log instead of `prevLogIndex` plus the number of entries."),
        (1, "An index is off by one. The first entry has index 1."),
    ],
};

const ACCEPTANCE: Text = Text {
    rule: "A follower refuses AppendEntries only if the term is older, or if it lacks the entry at `prevLogIndex` \
           with `prevLogTerm` (figure 2).",
    causes: &[
        (1, "`prevLogIndex` 0 is refused. It matches every log."),
        (1, "An index is off by one. The first entry has index 1."),
        (1, "The node compares its last entry instead of the one at `prevLogIndex`."),
        (4, "The node ignores `log` in `init`."),
        (8, "The term at the end of the snapshot is not taken from `lastIncludedTerm`."),
    ],
};

const LEADER_COMPLETENESS: Text = Text {
    rule: "Every leader has all committed entries. So a voter refuses a log that is less up to date than its own, \
           and a leader counts replicas only for entries of its own term (§5.4).",
    causes: &[
        (1, "The voter does not compare the logs. The last term decides, and the last index breaks a tie."),
        (1, "RequestVote has a wrong `lastLogIndex` or `lastLogTerm`."),
        (1, "An earlier leader committed an entry of an older term by counting replicas (figure 8)."),
        (10, "A leader changes the members before it has committed an entry of its own term."),
    ],
};

const COMMITTED_KEPT: Text = Text {
    rule: "An entry is committed only once a majority has stored it, and it is never deleted afterwards (§5.3, \
           §5.4).",
    causes: &[
        (1, "The leader miscounts the majority, or raises `matchIndex` before the follower confirms."),
        (1, "`leaderCommit` is not the leader's `commitIndex`."),
        (3, "A late AppendEntries truncates entries that do not conflict with it."),
        (3, "A request or a reply of an older term is accepted."),
        (4, "`matchIndex` is not reset to 0 after each election."),
        (4, "The node ignores `log` in `init`."),
        (10, "The leader counts a node that is no member, such as itself after its removal."),
    ],
};

const STATE_MACHINE_SAFETY: Text = Text {
    rule: "All nodes commit the same entry at each index. While a node runs, its `commitIndex` never falls, and \
           covers only entries that match the leader's (§5.4.3).",
    causes: &[
        (1, "The follower does not limit `leaderCommit` to `prevLogIndex` plus the number of entries."),
        (1, "The follower commits although it refuses the message."),
        (3, "A late message or a new leader lowers `commitIndex`."),
        (3, "A late AppendEntries truncates entries that do not conflict with it."),
        (8, "A snapshot includes uncommitted entries, or an old snapshot replaces newer state."),
        (8, "`commitIndex` does not start at `lastIncludedIndex`."),
    ],
};

const CLIENTS: Text = Text {
    rule: "A write is answered only after it is committed. A read reflects every write that was answered before the \
           read began, and no uncommitted one (§8).",
    causes: &[
        (1, "An entry is applied or answered when it is appended, before it is committed."),
        (1, "A `get` is answered from local state, although a newer leader may exist."),
        (1, "A missing key is answered with something other than null."),
        (1, "A command is redirected although it is in the log."),
        (4, "Followers do not apply entries, or the state machine is not rebuilt after a restart."),
        (4, "Waiting clients are found by log index, although another entry has taken that index."),
        (7, "A retried command is applied again. Check its `id` when you apply it."),
        (7, "The ids of applied commands expire, although a retry may come at any time."),
        (8, "The state machine is not restored from the snapshot."),
        (9, "A read counts replies to heartbeats that were sent before it arrived."),
        (9, "A new leader reads before it has committed an entry of its own term."),
        (9, "A node votes just after a restart, although its leader may still have a lease."),
        (11, "A snapshot lacks the ids of the applied commands, or they are not loaded from it."),
    ],
};

const QUIET_LEADER: Text = Text {
    rule: "A leader sends heartbeats more often than the election timeout, and each one resets the follower's \
           election timer (§5.2).",
    causes: &[
        (1, "The leader sends no heartbeats when it wakes."),
        (1, "A new leader leaves `wakeAt` at its election timeout."),
        (1, "The follower does not reset its timer at AppendEntries."),
    ],
};

const PROGRESS: Text = Text {
    rule: "While a majority can communicate, it elects a leader. That leader brings each follower up to date, \
           commits commands and answers them (§5.2, §5.3).",
    causes: &[
        (1, "A handler is not written yet, or sends no reply."),
        (1, "A majority is miscounted. It is more than half of all nodes, and the node counts itself."),
        (1, "An election does not start a new term, or a new term does not clear `votedFor`."),
        (1, "The election timeout ignores `random`, or a candidate sets no timer."),
        (1, "A candidate does not follow the leader of its own term."),
        (2, "The leader prints no `answer`, or followers ignore `leaderCommit` in heartbeats."),
        (3, "`nextIndex` does not fall after a refusal, or does not rise after a success."),
        (4, "`matchIndex` is not reset to 0 after each election, or a reply of an older term raises it."),
        (4, "A voter refuses a log that equals its own, or resets its timer when it refuses."),
        (4, "A backoff or a window grows during a long outage, and is not reset after it."),
        (5, "After a long conflict, the hint in a refusal is not below `prevLogIndex`, and the leader follows it."),
        (5, "A follower does not reset its timer when it refuses entries, so its elections interrupt a long repair."),
        (8, "The leader sends no InstallSnapshot to a follower that needs compacted entries."),
        (8, "A follower refuses an append that starts within its snapshot, or a snapshot shorter than its log."),
        (8, "With an empty log, `lastLogTerm` is not the term of the snapshot."),
        (9, "A new leader appends no no-op entry, so reads wait for ever."),
        (10, "A node that has never been a member starts elections."),
        (10, "A node whose removal is still uncommitted starts no election, although only it can win."),
        (10, "A voter refuses a candidate that it does not yet know as a member."),
        (10, "The leader has no `nextIndex` for a new member."),
    ],
};

const COMPACTION: Text = Text {
    rule: "A node replaces applied entries with a snapshot, so that its log holds at most `maxLog` committed \
           entries (§7).",
    causes: &[
        (1, "The node ignores `maxLog` in `init`."),
        (1, "Only the leader takes snapshots."),
        (1, "The snapshot is not stored in the turn that raises `commitIndex`."),
    ],
};

const READS_ALONE: Text = Text {
    rule: "A leader answers a read without a log entry, after a majority has confirmed that it still leads (§8).",
    causes: &[(1, "A `get` is still appended like a `put`. Queue it until a new round of heartbeats is confirmed.")],
};

const ONE_CHANGE: Text = Text {
    rule: "Each configuration differs from the previous one by one member. A change starts only after the previous \
           one is committed (Ongaro's thesis, section 4.1).",
    causes: &[
        (1, "The leader accepts `members` while another such entry is uncommitted."),
        (1, "A new leader overlooks an uncommitted change that it has inherited."),
        (1, "A new leader accepts `members` before it has committed an entry of its own term."),
    ],
};

const EXITED: Text = Text {
    rule: "A node reads and answers lines until stdin ends.",
    causes: &[
        (1, "A log index is out of range. Index 0 has no entry, and `prevLogIndex` may lie beyond the log."),
        (1, "A map is used before it is made, or a null `command` or `votedFor` is dereferenced."),
        (3, "`nextIndex` lies beyond the log, because `matchIndex` or a reply of an earlier term has raised it."),
        (1, "If it exits at once: it does not compile, the command names the wrong file, or it reads only one line."),
    ],
};

const UNFINISHED: Text = Text {
    rule: "A node ends its output for each input with exactly one line of type `done`, and then flushes stdout.",
    causes: &[
        (1, "Stdout is not flushed, or the last line has no line break."),
        (1, "A handler returns without `done`, or prints something after it."),
        (1, "The program reads all of stdin before it answers."),
        (1, "A loop does not end."),
    ],
};

const INVALID_LINE: Text = Text {
    rule: "Each line on stdout is one JSON object with exactly the fields that docs/learn/judge.md lists.",
    causes: &[
        (1, "Debug output goes to stdout instead of stderr."),
        (1, "A field is omitted because it is 0, false or undefined, or an empty list is written as null."),
        (1, "`wakeAt` is a duration instead of a time, or is not renewed at `wake`."),
        (1, "A node sends a message or redirects a client to itself."),
        (1, "An index has become negative."),
    ],
};

const NOT_DETERMINISTIC: Text = Text {
    rule: "A node's output depends only on its inputs since the last `init`.",
    causes: &[
        (1, "Messages are sent in the order of a hash map or a set. Loop over `peers` instead."),
        (1, "A global variable survives `init`."),
        (1, "The program uses a clock, a random generator or threads."),
    ],
};

const OUT_OF_TIME: Text = Text {
    rule: "All levels together must finish within `--time-limit`. Time in the cluster is simulated, so a node never \
           has to wait.",
    causes: &[
        (1, "The program sleeps instead of setting `wakeAt`."),
        (1, "The command compiles the program at each start. Build it first."),
        (1, "Every reply triggers another message, even if there is nothing new to send."),
        (1, "The limit is too short for this machine."),
    ],
};
