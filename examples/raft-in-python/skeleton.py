"""The beginning of a Raft, for you to finish. Save it as raft.py, then judge it:

    raftctl judge -- python3 raft.py

docs/learn/walkthrough.md says what to write for each level, and docs/learn/judge.md describes the protocol.

Runs must be repeatable. Use no threads, and take the time and randomness from self.now and self.random. To send
messages, loop over self.peers, because the order of a set is random. Debug with print(..., file=sys.stderr).
"""

import json
import sys

HEARTBEAT_INTERVAL = 50  # milliseconds
ELECTION_TIMEOUT = 150  # the minimum; the maximum is twice as long


class Node:
    """Holds all state. The judge reuses processes, so a global variable would survive a crash."""

    def __init__(self, line):
        """Runs at the first start, and after each crash."""
        self.id = line["id"]
        self.peers = line["peers"]  # all other nodes
        # Persistent state. Call store() after a change, before you send anything.
        self.current_term = line["currentTerm"]
        self.voted_for = line["votedFor"]
        self.log = line["log"]  # the entry with index i is log[i - 1], such as {"term": 1, "command": {...}}
        # Volatile state.
        self.role = "follower"  # or "candidate", or "leader"
        self.commit_index = 0
        self.wake_at = 0  # the time of the next `wake`

    def handle(self, line):
        self.now = line["time"]
        self.random = line["random"]
        if "term" in line:
            self.observe_term(line["term"])
        if line["type"] == "init":
            self.reset_election_timer()
        elif line["type"] == "wake":
            self.start_election()  # TODO level 1: a leader sends heartbeats instead.
        elif line["type"] == "RequestVote":  # from, term, candidateId, lastLogIndex, lastLogTerm
            pass  # TODO level 1: grant or refuse the vote.
        elif line["type"] == "RequestVoteReply":  # from, term, voteGranted
            pass  # TODO level 1: count the vote, and become leader with a majority.
        elif line["type"] == "AppendEntries":  # from, term, leaderId, prevLogIndex, prevLogTerm, entries, leaderCommit
            pass  # TODO level 1: follow the leader. Level 2: append its entries.
        elif line["type"] == "AppendEntriesReply":  # from, term, success, matchIndex
            pass  # TODO level 2: track the follower's log, and commit.
        elif line["type"] == "command":  # command, which has id, op, key, and for a put also value
            pass  # TODO level 2: emit("redirect", id=..., leader=...), or later emit("answer", id=..., value=...).
        emit("done", role=self.role, commitIndex=self.commit_index, wakeAt=self.wake_at)

    def observe_term(self, term):
        """Runs before every request and reply is handled."""
        # TODO level 1: if the term is newer, adopt it and become a follower.

    def start_election(self):
        self.role = "candidate"
        self.current_term += 1
        self.voted_for = self.id
        self.store()
        self.reset_election_timer()
        last = len(self.log)
        for peer in self.peers:
            self.send(peer, "RequestVote", candidateId=self.id, lastLogIndex=last, lastLogTerm=self.term_at(last))

    def reset_election_timer(self):
        self.wake_at = self.now + int(ELECTION_TIMEOUT * (1 + self.random))

    def term_at(self, index):
        """The term of the entry with this index, or 0 if there is none."""
        return self.log[index - 1]["term"] if 1 <= index <= len(self.log) else 0

    def store(self):
        emit("store", currentTerm=self.current_term, votedFor=self.voted_for, log=self.log)

    def send(self, to, kind, **fields):
        emit(kind, to=to, term=self.current_term, **fields)


def emit(kind, **fields):
    print(json.dumps({"type": kind, **fields}), flush=kind == "done")


for text in sys.stdin:
    line = json.loads(text)
    if line["type"] == "init":
        node = Node(line)
    node.handle(line)
