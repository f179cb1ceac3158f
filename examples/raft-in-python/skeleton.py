"""The beginning of a Raft, for you to finish. The judge says what is missing next:

    raftctl judge -- python3 raft.py

It gives one line of JSON at a time, and takes the lines that answer it; docs/learn/judge.md has them all. You need no threads, no clock
and no files: the judge says what time it is, wakes the node, and keeps what the node stores.
"""

import json
import sys

HEARTBEAT = 50  # milliseconds
ELECTION_TIMEOUT = 150  # and up to as much again, so that seldom two nodes ask for votes at once


class Node:
    def __init__(self, line):
        self.id, self.peers = line["id"], line["peers"]
        # What the node has stored before it crashed; at first 0, None and [].
        self.term, self.voted_for, self.log = line["currentTerm"], line["votedFor"], line["log"]
        self.role = "follower"  # or "candidate", or "leader"
        self.commit = 0

    def handle(self, line):
        """Takes one line, and prints those that answer it."""
        self.now, self.random = line["time"], line["random"]
        if line["type"] == "init":
            self.restart_timer()
        elif line["type"] == "wake":
            self.campaign()
        elif line["type"] == "RequestVote":
            pass  # Vote for the candidate, or refuse: section 5.2 of the paper, and 5.4.1.
        elif line["type"] == "RequestVoteReply":
            pass  # Count the votes. Who has a majority leads, and sends AppendEntries at once and every HEARTBEAT.
        elif line["type"] == "AppendEntries":
            pass  # There is a leader: follow it, and restart the timer.
        self.print("done", role=self.role, commitIndex=self.commit, wakeAt=self.deadline)

    def campaign(self):
        self.role = "candidate"
        self.term, self.voted_for = self.term + 1, self.id
        self.store()
        self.restart_timer()
        for peer in self.peers:
            self.print("RequestVote", to=peer, term=self.term, candidateId=self.id, lastLogIndex=0, lastLogTerm=0)

    def restart_timer(self):
        self.deadline = self.now + ELECTION_TIMEOUT * (1 + self.random)

    def store(self):
        """Before anybody hears of a new term, vote or entry."""
        self.print("store", currentTerm=self.term, votedFor=self.voted_for, log=self.log)

    def print(self, kind, **fields):
        print(json.dumps({"type": kind, **fields}), flush=True)


node = None
for text in sys.stdin:
    line = json.loads(text)
    if line["type"] == "init":
        node = Node(line)
    node.handle(line)
