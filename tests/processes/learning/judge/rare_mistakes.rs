//! Further ways to break each rule of figure 2 and section 8 of the paper. Many need a rare order of events.

use super::mistakes::Mistake;
use super::variants::{NO_TIMER_BEFORE_CHECK, TIMER_AFTER_CHECK};

/// In `examples/raft-in-python/raft.py`.
pub const RARE_MISTAKES: &[Mistake] = &[
    Mistake {
        what: "applies entries before they are committed, and answers afterwards",
        level: 5,
        swaps: &[
            (
                r#"if command["op"] == "put":
                self.state[command["key"]] = command["value"]"#,
                "pass",
            ),
            (
                r#"self.role, self.leader, self.votes = "follower", None, set()"#,
                r#"self.role, self.leader, self.votes = "follower", None, set()
        self.seen = 0"#,
            ),
            (
                "def apply(self):",
                r#"def apply(self):
        for command in filter(None, (entry["command"] for entry in self.log[self.seen :])):
            if command["op"] == "put":
                self.state[command["key"]] = command["value"]
        self.seen = len(self.log)"#,
            ),
        ],
    },
    Mistake {
        what: "applies entries before they are committed, and keeps the results until then",
        level: 5,
        swaps: &[
            (
                r#"if command["op"] == "put":
                self.state[command["key"]] = command["value"]"#,
                "pass",
            ),
            (r#"self.state.get(command["key"])"#, r#"self.results.get(command["id"])"#),
            (
                r#"self.role, self.leader, self.votes = "follower", None, set()"#,
                r#"self.role, self.leader, self.votes = "follower", None, set()
        self.results = {}"#,
            ),
            (
                "def apply(self):",
                r#"def apply(self):
        for command in filter(None, (entry["command"] for entry in self.log)):
            if command["id"] not in self.results:
                self.state[command["key"]] = command.get("value", self.state.get(command["key"]))
                self.results[command["id"]] = self.state[command["key"]]"#,
            ),
        ],
    },
    Mistake {
        what: "a follower applies entries when it stores them",
        level: 6,
        swaps: &[(
            "self.log = self.log[: index - 1] + [entry]",
            r#"self.log = self.log[: index - 1] + [entry]
                if "value" in (entry["command"] or {}):
                    self.state[entry["command"]["key"]] = entry["command"]["value"]"#,
        )],
    },
    Mistake {
        what: "only the leader applies entries",
        level: 5,
        swaps: &[(r#"if command["op"] == "put":"#, r#"if command["op"] == "put" and self.role == "leader":"#)],
    },
    Mistake {
        what: "applies only the newest of several committed entries",
        level: 5,
        swaps: &[("self.log[self.applied : self.commit]", "self.log[self.applied : self.commit][-1:]")],
    },
    Mistake {
        what: "applies several committed entries in reverse order",
        level: 5,
        swaps: &[("self.log[self.applied : self.commit]", "self.log[self.applied : self.commit][::-1]")],
    },
    Mistake {
        what: "takes its log for applied when it restarts",
        level: 6,
        swaps: &[("self.state = 0, 0, {}", "self.state = 0, len(self.log), {}")],
    },
    Mistake {
        what: "takes its log for committed when it restarts",
        level: 6,
        swaps: &[("self.state = 0, 0, {}", "self.state = len(self.log), 0, {}")],
    },
    Mistake {
        what: "answers the client that waits at an index, whichever entry is committed there",
        level: 5,
        swaps: &[
            (
                r#"self.role, self.leader, self.votes = "follower", None, set()"#,
                r#"self.role, self.leader, self.votes = "follower", None, set()
        self.waiting = {}"#,
            ),
            (
                r#"self.log.append({"term": self.term, "command": line["command"]})"#,
                r#"self.log.append({"term": self.term, "command": line["command"]})
        self.waiting[len(self.log)] = line["command"]["id"]"#,
            ),
            (
                r#"if self.role == "leader":
                self.lines.append({"type": "answer", "id": command["id"],"#,
                r#"if self.log.index(entry) + 1 in self.waiting:
                self.lines.append({"type": "answer", "id": self.waiting[self.log.index(entry) + 1],"#,
            ),
        ],
    },
    Mistake {
        what: "redirects its waiting clients when it steps down",
        level: 5,
        swaps: &[(
            "def follow(self, leader):",
            r#"def follow(self, leader):
        for entry in self.log[self.commit :]:
            if entry["command"]:
                self.lines.append({"type": "redirect", "id": entry["command"]["id"], "leader": None})"#,
        )],
    },
    Mistake {
        what: "remembers only its newest client",
        level: 2,
        swaps: &[(
            r#"if self.role == "leader":
                self.lines.append({"type": "answer", "id": command["id"],"#,
            r#"if self.role == "leader" and entry is self.log[-1]:
                self.lines.append({"type": "answer", "id": command["id"],"#,
        )],
    },
    Mistake {
        what: "never answers a read",
        level: 2,
        swaps: &[(
            r#"if self.role == "leader":
                self.lines.append({"type": "answer", "id": command["id"],"#,
            r#"if self.role == "leader" and "value" in command:
                self.lines.append({"type": "answer", "id": command["id"],"#,
        )],
    },
    Mistake {
        what: "a follower answers reads",
        level: 5,
        swaps: &[(
            "def take_command(self, line):",
            r#"def take_command(self, line):
        if self.role == "follower" and line["command"]["op"] == "get":
            value = self.state.get(line["command"]["key"])
            return self.lines.append({"type": "answer", "id": line["command"]["id"], "value": value})"#,
        )],
    },
    Mistake {
        what: "a candidate appends commands",
        level: 5,
        swaps: &[(
            "def take_command(self, line):",
            r#"def take_command(self, line):
        if self.role == "candidate":
            self.must_store = True
            return self.log.append(dict(term=self.term, command=line["command"]))"#,
        )],
    },
    Mistake {
        what: "counts replies of an earlier term if they fit its log",
        level: 6,
        swaps: &[(
            r#"if self.role != "leader" or line["term"] != self.term:"#,
            r#"if self.role != "leader" or line["matchIndex"] > len(self.log):"#,
        )],
    },
    Mistake {
        what: "keeps `matchIndex` from an earlier time as leader, and corrects it at the next reply",
        level: 6,
        swaps: &[
            ("self.match = {peer: 0 for", r#"self.match = getattr(self, "match", None) or {peer: 0 for"#),
            (
                r#"self.match[peer] = max(self.match[peer], line["matchIndex"])"#,
                r#"self.match[peer] = line["matchIndex"]"#,
            ),
            ("max(self.match[peer] + 1, self.next[peer] - 1)", "max(1, self.next[peer] - 1)"),
        ],
    },
    Mistake {
        what: "takes a reply for a confirmation of its whole log",
        level: 5,
        swaps: &[(
            r#"self.match[peer] = max(self.match[peer], line["matchIndex"])"#,
            "self.match[peer] = len(self.log)",
        )],
    },
    Mistake {
        what: "takes a reply for a confirmation of its newest message",
        level: 5,
        swaps: &[
            (
                r#"self.role, self.leader, self.votes = "follower", None, set()"#,
                r#"self.role, self.leader, self.votes = "follower", None, set()
        self.sent = {}"#,
            ),
            (
                "self.send(
",
                "self.sent[peer] = before + len(entries)
        self.send(
",
            ),
            (r#"self.match[peer] = max(self.match[peer], line["matchIndex"])"#, "self.match[peer] = self.sent[peer]"),
        ],
    },
    Mistake {
        what: "counts replies instead of followers",
        level: 6,
        swaps: &[
            (
                r#"self.role, self.leader = "leader", self.id"#,
                r#"self.role, self.leader = "leader", self.id
            self.replies = []"#,
            ),
            (
                r#"self.match[peer] = max(self.match[peer], line["matchIndex"])"#,
                r#"self.match[peer] = max(self.match[peer], line["matchIndex"])
            self.replies.append(line["matchIndex"])"#,
            ),
            (
                "sorted([len(self.log), *self.match.values()])[len(self.peers) // 2]",
                "sorted([0, 0, *self.replies])[-(len(self.peers) // 2)]",
            ),
        ],
    },
    Mistake {
        what: "two copies are enough to commit",
        level: 6,
        swaps: &[("[len(self.peers) // 2]  # a", "[-2]  # a")],
    },
    Mistake {
        what: "checks the term of its last entry instead of the one that it commits",
        level: 5,
        swaps: &[("self.term_at(held) == self.term", "self.term_at(len(self.log)) == self.term")],
    },
    Mistake {
        what: "stops committing at an entry of an earlier term",
        level: 5,
        swaps: &[("self.term_at(held) == self.term", "self.term_at(self.commit + 1) == self.term")],
    },
    Mistake {
        what: "commits its whole log when it is elected",
        level: 5,
        swaps: &[(
            r#"self.role, self.leader = "leader", self.id"#,
            r#"self.role, self.leader = "leader", self.id
            self.commit = len(self.log)"#,
        )],
    },
    Mistake {
        what: "drops its uncommitted entries when it is elected",
        level: 5,
        swaps: &[(
            r#"self.role, self.leader = "leader", self.id"#,
            r#"self.role, self.leader = "leader", self.id
            self.log, self.must_store = self.log[: self.commit], True"#,
        )],
    },
    Mistake {
        what: "gives uncommitted entries its own term when it is elected",
        level: 5,
        swaps: &[(
            r#"self.role, self.leader = "leader", self.id"#,
            r#"self.role, self.leader = "leader", self.id
            for entry in self.log[self.commit :]:
                entry["term"], self.must_store = self.term, True"#,
        )],
    },
    Mistake {
        what: "drops its uncommitted entries when it steps down",
        level: 5,
        swaps: &[(
            "def follow(self, leader):",
            r#"def follow(self, leader):
        if self.role == "leader":
            self.log = self.log[: self.commit]"#,
        )],
    },
    Mistake {
        what: "lowers `nextIndex` below 1",
        level: 5,
        swaps: &[("max(self.match[peer] + 1, self.next[peer] - 1)", "self.next[peer] - 1")],
    },
    Mistake {
        what: "never lowers `nextIndex` below its commit index",
        level: 5,
        swaps: &[("max(self.match[peer] + 1, self.next[peer] - 1)", "max(self.commit + 1, self.next[peer] - 1)")],
    },
    Mistake {
        what: "sends its current term as `prevLogTerm`",
        level: 5,
        swaps: &[("prevLogTerm=self.term_at(before)", "prevLogTerm=before and self.term")],
    },
    Mistake {
        what: "skips the consistency check for heartbeats",
        level: 5,
        swaps: &[(
            r#"if before > len(self.log) or self.term_at(before) != line["prevLogTerm"]:"#,
            r#"if entries and (before > len(self.log) or self.term_at(before) != line["prevLogTerm"]):"#,
        )],
    },
    Mistake {
        what: "takes over `leaderCommit` before the consistency check",
        level: 5,
        swaps: &[(
            r#"if before > len(self.log) or self.term_at(before) != line["prevLogTerm"]:"#,
            r#"self.commit = max(self.commit, min(line["leaderCommit"], len(self.log)))
        if before > len(self.log) or self.term_at(before) != line["prevLogTerm"]:"#,
        )],
    },
    Mistake {
        what: "limits `leaderCommit` by its own log, not by the entries that were sent",
        level: 6,
        swaps: &[(r#"min(line["leaderCommit"], match)"#, r#"min(line["leaderCommit"], len(self.log))"#)],
    },
    Mistake {
        what: "commits all entries that it receives",
        level: 5,
        swaps: &[(r#"min(line["leaderCommit"], match)"#, "match")],
    },
    Mistake {
        what: "ignores `leaderCommit` in heartbeats",
        level: 2,
        swaps: &[(r#"min(line["leaderCommit"], match)"#, r#"min(line["leaderCommit"], match) if entries else 0"#)],
    },
    Mistake {
        what: "truncates its log at a heartbeat",
        level: 5,
        swaps: &[(
            "for index, entry in enumerate(entries, before + 1):",
            "if not entries and before < len(self.log):
            self.log, self.must_store = self.log[:before], True
        for index, entry in enumerate(entries, before + 1):",
        )],
    },
    Mistake {
        what: "removes uncommitted entries after those of an append",
        level: 5,
        swaps: &[(
            "match = before + len(entries)",
            "match = before + len(entries)
        if len(self.log) > max(match, self.commit):
            self.log, self.must_store = self.log[: max(match, self.commit)], True",
        )],
    },
    Mistake {
        what: "drops its uncommitted entries when the consistency check fails",
        level: 5,
        swaps: &[(
            r#"if before > len(self.log) or self.term_at(before) != line["prevLogTerm"]:"#,
            r#"if before > len(self.log) or self.term_at(before) != line["prevLogTerm"]:
            self.log, self.must_store = self.log[: self.commit], True"#,
        )],
    },
    Mistake {
        what: "appends entries that it already has",
        level: 5,
        swaps: &[(
            "for index, entry in enumerate(entries, before + 1):",
            r#"for index, entry in enumerate(entries, before + 1):
            if self.term_at(index) == entry["term"]:
                self.log, self.must_store = self.log + [entry], True"#,
        )],
    },
    Mistake {
        what: "stores its log only when the length changes",
        level: 5,
        swaps: &[(
            "self.log = self.log[: index - 1] + [entry]
                self.must_store = True",
            "self.must_store |= index != len(self.log)
                self.log = self.log[: index - 1] + [entry]",
        )],
    },
    Mistake {
        what: "stores its vote only together with a new term",
        level: 5,
        swaps: &[(
            r#"self.voted_for, self.must_store = line["candidateId"], True"#,
            r#"self.voted_for = line["candidateId"]"#,
        )],
    },
    Mistake {
        what: "does not store a term that it learns from a reply",
        level: 5,
        swaps: &[(r#"line["term"], None, True"#, r#"line["term"], None, "Reply" not in line["type"]"#)],
    },
    Mistake {
        what: "does not note that it votes for itself",
        level: 1,
        swaps: &[("self.term + 1, self.id, True", "self.term + 1, None, True")],
    },
    Mistake {
        what: "forgets its vote in memory when it hears the leader",
        level: 5,
        swaps: &[(
            r#"self.follow(line["leaderId"])"#,
            r#"self.follow(line["leaderId"])
        self.voted_for = None"#,
        )],
    },
    Mistake {
        what: "a candidate forgets its vote when it steps down",
        level: 3,
        swaps: &[(
            "def follow(self, leader):",
            r#"def follow(self, leader):
        if self.role == "candidate":
            self.voted_for = None"#,
        )],
    },
    Mistake {
        what: "forgets its own vote when it restarts",
        level: 4,
        swaps: &[(
            r#"self.role, self.leader, self.votes = "follower", None, set()"#,
            r#"self.role, self.leader, self.votes = "follower", None, set()
        self.voted_for = None if self.voted_for == self.id else self.voted_for"#,
        )],
    },
    Mistake {
        what: "votes for a log that is longer or has a newer term",
        level: 5,
        swaps: &[(
            r#"(line["lastLogTerm"], line["lastLogIndex"]) >= mine"#,
            r#"line["lastLogTerm"] > mine[0] or line["lastLogIndex"] >= mine[1]"#,
        )],
    },
    Mistake {
        what: "votes only for a log that is both as long and as new",
        level: 5,
        swaps: &[(
            r#"(line["lastLogTerm"], line["lastLogIndex"]) >= mine"#,
            r#"line["lastLogTerm"] >= mine[0] and line["lastLogIndex"] >= mine[1]"#,
        )],
    },
    Mistake {
        what: "compares a candidate's log with its committed entries",
        level: 5,
        swaps: &[(
            "mine = (self.term_at(len(self.log)), len(self.log))",
            "mine = (self.term_at(self.commit), self.commit)",
        )],
    },
    Mistake {
        what: "sends its current term as `lastLogTerm`",
        level: 5,
        swaps: &[("lastLogTerm=self.term_at(last)", "lastLogTerm=self.term")],
    },
    Mistake {
        what: "sends a `lastLogIndex` that is one too high",
        level: 5,
        swaps: &[("lastLogIndex=last", "lastLogIndex=last + 1")],
    },
    Mistake {
        what: "sends its commit index as `lastLogIndex`",
        level: 5,
        swaps: &[("last = len(self.log)", "last = self.commit")],
    },
    Mistake { what: "counts refusals as votes", level: 5, swaps: &[(r#" or not line["voteGranted"]"#, "")] },
    Mistake {
        what: "keeps its votes after an election without a winner",
        level: 6,
        swaps: &[(
            r#""candidate", None, {self.id}"#,
            r#""candidate", None, self.votes if self.role == "candidate" else {self.id}"#,
        )],
    },
    Mistake {
        what: "stays a candidate when it hears of a newer term",
        level: 5,
        swaps: &[(
            "self.follow(None)",
            r#"if self.role != "candidate":
                self.follow(None)"#,
        )],
    },
    Mistake {
        what: "a candidate ignores the newer term in a reply",
        level: 5,
        swaps: &[(
            r#"if line.get("term", 0) > self.term"#,
            r#"if line.get("term", 0) > self.term and line["type"] != "RequestVoteReply""#,
        )],
    },
    Mistake {
        what: "ignores the newer term in a vote reply when it is no candidate",
        level: 6,
        swaps: &[(
            r#"if line.get("term", 0) > self.term"#,
            r#"if line.get("term", 0) > self.term and (line["type"] != "RequestVoteReply" or self.role == "candidate")"#,
        )],
    },
    Mistake {
        what: "goes on leading when a candidate has a newer term",
        level: 5,
        swaps: &[(
            "self.follow(None)",
            r#"if self.role != "leader" or line["type"] != "RequestVote":
                self.follow(None)"#,
        )],
    },
    Mistake {
        what: "takes over an older term",
        level: 5,
        swaps: &[(r#"if line.get("term", 0) > self.term"#, r#"if line.get("term", self.term) != self.term"#)],
    },
    Mistake {
        what: "a candidate follows a leader whose term is over",
        level: 5,
        swaps: &[(r#"if line["term"] < self.term:"#, r#"if line["term"] < self.term and self.role != "candidate":"#)],
    },
    // Its election interrupts each search for the end of a long conflict, and the next leader starts again.
    Mistake {
        what: "restarts the election timer only when the consistency check passes",
        level: 5,
        swaps: &[NO_TIMER_BEFORE_CHECK, TIMER_AFTER_CHECK],
    },
    Mistake {
        what: "has no election timer after it steps down",
        level: 5,
        swaps: &[("self.restart_timer()  # until", "self.deadline = None  # until")],
    },
];

/// In `examples/raft-in-javascript/raft.js`.
pub const RARE_MISTAKES_IN_MORE: &[Mistake] = &[
    Mistake {
        what: "looks for a repeated command when it arrives, not when it is applied",
        level: 7,
        swaps: &[
            ("if (!volatile.answers.has(id)) {", "{"),
            (
                "  volatile.clients.add(command.id);",
                r#"  if (volatile.answers.has(command.id)) return print("answer", { id: command.id, value: null });
  volatile.clients.add(command.id);"#,
            ),
        ],
    },
    Mistake {
        what: "answers a repeated command as soon as it is in the log",
        level: 7,
        swaps: &[(
            "  volatile.clients.add(command.id);",
            r#"  if (stored.log.some((entry) => entry.command?.id === command.id)) return print("answer", { id: command.id, value: null });
  volatile.clients.add(command.id);"#,
        )],
    },
    Mistake {
        what: "does not answer a repeated command",
        level: 7,
        swaps: &[(
            "  volatile.clients.add(command.id);",
            "  if (volatile.answers.has(command.id)) return;
  volatile.clients.add(command.id);",
        )],
    },
    Mistake {
        what: "only the leader remembers which commands it has applied",
        level: 7,
        swaps: &[
            ("volatile.answers.set(id, null);", r#"if (volatile.role === "leader") volatile.answers.set(id, null);"#),
            ("return volatile.answers.get(id);", "return null;"),
        ],
    },
    Mistake {
        what: "takes every lower id for a repeated command",
        level: 7,
        swaps: &[
            ("if (!volatile.answers.has(id)) {", "if (id > Math.max(...volatile.answers.keys())) {"),
            ("return volatile.answers.get(id);", "return null;"),
        ],
    },
    Mistake {
        what: "answers reads before it has committed an entry of its term",
        level: 9,
        swaps: &[(
            "  if (termAt(volatile.commitIndex) !== stored.currentTerm) return;
",
            "",
        )],
    },
    Mistake {
        what: "appends no entry when it is elected, so that reads wait for a write",
        level: 9,
        swaps: &[("  append(null);", "  replicate();")],
    },
    Mistake {
        what: "one follower is enough to confirm a read",
        level: 9,
        swaps: &[(
            "isMajority(itselfAnd((follower) => follower.round >= round))",
            "itselfAnd((follower) => follower.round >= round).size > 1",
        )],
    },
    Mistake {
        what: "confirms a read with replies of an earlier term",
        level: 9,
        swaps: &[
            (
                r#"if (volatile.role !== "leader" || term !== stored.currentTerm) return;"#,
                r#"if (volatile.role !== "leader") return;"#,
            ),
            (
                "known.round = Math.max(known.round, extra.round);",
                "known.round = Math.max(known.round, extra.round);
  if (term !== stored.currentTerm) return answerReads();",
            ),
        ],
    },
    Mistake {
        what: "counts replies of an earlier term, with no-op entries and batches",
        level: 6,
        swaps: &[(
            r#"if (volatile.role !== "leader" || term !== stored.currentTerm) return;"#,
            r#"if (volatile.role !== "leader" || matchIndex > lastIndex()) return;"#,
        )],
    },
];
