//! Changes of `examples/raft-in-python/raft.py` that the judge must pass.

pub struct Variant {
    pub what: &'static str,
    /// Texts that occur once in the file, each with its replacement.
    pub swaps: &'static [(&'static str, &'static str)],
}

/// Other ways to write a correct Raft.
pub const STYLES: &[Variant] = &[
    Variant {
        what: "appends a no-op entry, and sends all missing entries at once",
        swaps: &[
            (
                "the same log",
                r#"the same log
            self.log, self.must_store = self.log + [{"term": self.term, "command": None}], True"#,
            ),
            (
                r#"command = entry["command"]"#,
                r#"command = entry["command"]
            if command is None:
                continue"#,
            ),
            ("before : before + 1]", "before : ]"),
            ("if self.next[peer] <= len(self.log):", r#"if not line["success"]:"#),
        ],
    },
    Variant {
        what: "sends only with heartbeats, and has long timeouts",
        swaps: &[
            ("before : before + 1]", "before : ]"),
            (
                "        self.send_entries()

    def send_entries",
                "
    def send_entries",
            ),
            ("if self.next[peer] <= len(self.log):", "if False:"),
            ("HEARTBEAT = 50", "HEARTBEAT = 100"),
            ("TIMEOUT = 150", "TIMEOUT = 400"),
        ],
    },
    Variant {
        what: "pipelines batches of four, and goes back to `matchIndex`",
        swaps: &[
            (
                "the same log",
                r#"the same log
            self.log, self.must_store = self.log + [{"term": self.term, "command": None}], True"#,
            ),
            (
                r#"command = entry["command"]"#,
                r#"command = entry["command"]
            if command is None:
                continue"#,
            ),
            ("before : before + 1]", "before : before + 4]"),
            (
                "leaderCommit=self.commit,
        )",
                "leaderCommit=self.commit,
        )
        self.next[peer] += len(entries)",
            ),
            ("max(self.match[peer] + 1, self.next[peer] - 1)", "self.match[peer] + 1"),
            (
                "self.next[peer] = self.match[peer] + 1
            ",
                "self.next[peer] = max(self.next[peer], self.match[peer] + 1)
            ",
            ),
        ],
    },
    Variant {
        what: "sends one entry with each heartbeat",
        swaps: &[
            (
                "the same log",
                r#"the same log
            self.log, self.must_store = self.log + [{"term": self.term, "command": None}], True"#,
            ),
            (
                r#"command = entry["command"]"#,
                r#"command = entry["command"]
            if command is None:
                continue"#,
            ),
            (
                "        self.send_entries()

    def send_entries",
                "
    def send_entries",
            ),
            ("if self.next[peer] <= len(self.log):", "if False:"),
        ],
    },
    Variant {
        what: "ticks, ignores candidates while it hears a leader, and prints in reverse order",
        swaps: &[
            ("before : before + 1]", "before : ]"),
            (r#""wakeAt": self.deadline"#, r#""wakeAt": self.now // 20 * 20 + 20"#),
            (
                "def wake(self, line):",
                "def wake(self, line):
        if self.now < self.deadline:
            return",
            ),
            (
                r#"self.role, self.leader, self.votes = "follower", None, set()"#,
                r#"self.role, self.leader, self.votes = "follower", None, set()
        self.heard = 0"#,
            ),
            (
                r#"self.follow(line["leaderId"])"#,
                r#"self.follow(line["leaderId"])
        self.heard = self.now"#,
            ),
            (
                "self.must_store = [], False",
                r#"self.must_store = [], False
        if line["type"] == "RequestVote" and self.leader and self.now < self.heard + ELECTION_TIMEOUT:
            line = {"type": "wake"}"#,
            ),
            (
                "if self.must_store:",
                "self.lines.reverse()
        if self.must_store:",
            ),
        ],
    },
    Variant {
        what: "sets `nextIndex` from every reply, however late",
        swaps: &[
            ("before : before + 1]", "before : ]"),
            (
                "self.next[peer] = self.match[peer] + 1
            ",
                r#"self.next[peer] = line["matchIndex"] + 1
            "#,
            ),
            ("max(self.match[peer] + 1, self.next[peer] - 1)", r#"line["matchIndex"] + 1"#),
            (
                r#"if before > len(self.log) or self.term_at(before) != line["prevLogTerm"]:
            self.send(line["from"], "AppendEntriesReply", success=False, matchIndex=0)"#,
                r#"if before > len(self.log) or self.term_at(before) != line["prevLogTerm"]:
            self.send(line["from"], "AppendEntriesReply", success=False, matchIndex=before - 1)"#,
            ),
        ],
    },
    Variant {
        what: "sends empty heartbeats, and batches of eight",
        swaps: &[
            ("before : before + 1]", "before : before + (0 if self.is_beat else 8)]"),
            (
                "self.must_store = [], False",
                r#"self.must_store = [], False
        self.is_beat = line["type"] in ("wake", "RequestVoteReply")"#,
            ),
        ],
    },
];

pub const NO_TIMER_BEFORE_CHECK: (&str, &str) = (
    r#"self.restart_timer()
        if before > len(self.log) or self.term_at(before) != line["prevLogTerm"]:"#,
    r#"if before > len(self.log) or self.term_at(before) != line["prevLogTerm"]:"#,
);

pub const TIMER_AFTER_CHECK: (&str, &str) = (
    "for index, entry in enumerate(entries, before + 1):",
    "self.restart_timer()
        for index, entry in enumerate(entries, before + 1):",
);

/// Departures from figure 2 that break no guarantee, each with the reason.
pub const HARMLESS: &[Variant] = &[
    // Followers refuse what does not fit, and the leader goes back.
    Variant {
        what: "keeps `nextIndex` from an earlier time as leader",
        swaps: &[("self.next = {peer", r#"self.next = getattr(self, "next", None) or {peer"#)],
    },
    // An election may be interrupted, and random timeouts let a later one succeed.
    Variant {
        what: "does not restart the election timer when it votes",
        swaps: &[(
            r#"self.voted_for, self.must_store = line["candidateId"], True
            self.restart_timer()"#,
            r#"self.voted_for, self.must_store = line["candidateId"], True"#,
        )],
    },
    // The reply makes that leader step down, so an election is delayed only once.
    Variant {
        what: "restarts the election timer for a leader whose term is over",
        swaps: &[(
            r#"if line["term"] < self.term:"#,
            r#"if line["term"] < self.term:
            if self.role != "leader":
                self.restart_timer()"#,
        )],
    },
    // The check passes before the timer expires. With a leader that goes back entry by entry, this is a mistake.
    Variant {
        what: "restarts the election timer only when the consistency check passes, and goes back to `matchIndex`",
        swaps: &[
            NO_TIMER_BEFORE_CHECK,
            TIMER_AFTER_CHECK,
            ("max(self.match[peer] + 1, self.next[peer] - 1)", "self.match[peer] + 1"),
        ],
    },
    // The lower index is true as well, and the commit index does not fall.
    Variant {
        what: "lowers `matchIndex` when a reply arrives late",
        swaps: &[(
            r#"self.match[peer] = max(self.match[peer], line["matchIndex"])"#,
            r#"self.match[peer] = line["matchIndex"]"#,
        )],
    },
    // That is the same as a lost reply.
    Variant {
        what: "refuses a candidate that asks a second time",
        swaps: &[(r#"self.voted_for in (None, line["candidateId"])"#, "self.voted_for is None")],
    },
    // That leader learns the new term from the next leader or candidate.
    Variant {
        what: "does not reply to a leader whose term is over",
        swaps: &[(
            r#"if line["term"] < self.term:"#,
            r#"if line["term"] < self.term:
            return"#,
        )],
    },
    // The votes are of this term, so a majority of them still elects only this node.
    Variant { what: "counts votes when it is no candidate", swaps: &[(r#"self.role != "candidate" or "#, "")] },
];
