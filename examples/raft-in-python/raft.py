"""Raft in one file: elections, replication and recovery, as in figure 2 of the Raft paper.

    raftctl judge -- python3 raft.py

One line of JSON comes in, and the lines that answer it go out; docs/learn/judge.md has them all. There are no threads and no
clock: the judge says what time it is, and wakes the node when it wants to be woken.
"""

import json
import sys

HEARTBEAT = 50  # milliseconds
ELECTION_TIMEOUT = 150  # and up to as much again, so that seldom two nodes ask for votes at once (§5.2)


class Node:
    def __init__(self, line):
        self.id, self.peers = line["id"], line["peers"]
        # These survive a crash. Whatever changes of them is stored before anybody hears of it.
        self.term, self.voted_for, self.log = line["currentTerm"], line["votedFor"], line["log"]
        # These do not: a node starts as a follower that knows of no committed entry.
        self.role, self.leader, self.votes = "follower", None, set()
        self.commit, self.applied, self.state = 0, 0, {}

    def handle(self, line):
        """Takes one line, and gives those that answer it."""
        self.now, self.random = line["time"], line["random"]
        self.lines, self.must_store = [], False
        if line.get("term", 0) > self.term:  # whoever hears of a newer term follows (§5.1)
            self.term, self.voted_for, self.must_store = line["term"], None, True
            self.follow(None)
        answer = {
            "init": self.start,
            "wake": self.wake,
            "command": self.take_command,
            "RequestVote": self.request_vote,
            "RequestVoteReply": self.count_vote,
            "AppendEntries": self.append_entries,
            "AppendEntriesReply": self.count_copy,
        }
        answer[line["type"]](line)
        self.apply()
        if self.must_store:
            stored = {"type": "store", "currentTerm": self.term, "votedFor": self.voted_for, "log": self.log}
            self.lines.insert(0, stored)
        done = {"type": "done", "role": self.role, "commitIndex": self.commit, "wakeAt": self.deadline}
        return self.lines + [done]

    def send(self, to, kind, **fields):
        self.lines.append({"type": kind, "to": to, "term": self.term, **fields})

    def term_at(self, index):
        """Of the entry with this index, which counts from 1; 0 where there is none."""
        return self.log[index - 1]["term"] if 0 < index <= len(self.log) else 0

    # Elections (§5.2)

    def start(self, line):
        self.restart_timer()

    def restart_timer(self):
        self.deadline = self.now + ELECTION_TIMEOUT * (1 + self.random)

    def follow(self, leader):
        if self.role == "leader":
            self.restart_timer()  # until now its deadline was the next heartbeat
        self.role, self.leader = "follower", leader

    def wake(self, line):
        if self.role == "leader":
            self.send_entries()
        else:
            self.campaign()

    def campaign(self):
        self.role, self.leader, self.votes = "candidate", None, {self.id}
        self.term, self.voted_for, self.must_store = self.term + 1, self.id, True
        self.restart_timer()
        last = len(self.log)
        for peer in self.peers:
            self.send(peer, "RequestVote", candidateId=self.id, lastLogIndex=last, lastLogTerm=self.term_at(last))

    def request_vote(self, line):
        mine = (self.term_at(len(self.log)), len(self.log))
        is_current = line["term"] == self.term
        is_free = self.voted_for in (None, line["candidateId"])
        is_complete = (line["lastLogTerm"], line["lastLogIndex"]) >= mine  # it has all that is committed (§5.4.1)
        granted = is_current and is_free and is_complete
        if granted:
            self.voted_for, self.must_store = line["candidateId"], True
            self.restart_timer()
        self.send(line["from"], "RequestVoteReply", voteGranted=granted)

    def count_vote(self, line):
        if self.role != "candidate" or line["term"] != self.term or not line["voteGranted"]:
            return
        self.votes.add(line["from"])
        if 2 * len(self.votes) > len(self.peers) + 1:
            self.role, self.leader = "leader", self.id
            self.next = {peer: len(self.log) + 1 for peer in self.peers}  # the entry that each gets next
            self.match = {peer: 0 for peer in self.peers}  # up to where each is known to have the same log
            self.send_entries()

    # Replication (§5.3)

    def take_command(self, line):
        if self.role != "leader":
            self.lines.append({"type": "redirect", "id": line["command"]["id"], "leader": self.leader})
            return
        self.log.append({"term": self.term, "command": line["command"]})
        self.must_store = True
        self.send_entries()

    def send_entries(self):
        """To everybody the next entry, or a heartbeat when there is none."""
        self.deadline = self.now + HEARTBEAT
        for peer in self.peers:
            self.send_entry(peer)

    def send_entry(self, peer):
        before = self.next[peer] - 1
        entries = self.log[before : before + 1]
        self.send(
            peer,
            "AppendEntries",
            leaderId=self.id,
            prevLogIndex=before,
            prevLogTerm=self.term_at(before),
            entries=entries,
            leaderCommit=self.commit,
        )

    def append_entries(self, line):
        before, entries = line["prevLogIndex"], line["entries"]
        if line["term"] < self.term:
            self.send(line["from"], "AppendEntriesReply", success=False, matchIndex=0)
            return
        self.follow(line["leaderId"])
        self.restart_timer()
        if before > len(self.log) or self.term_at(before) != line["prevLogTerm"]:
            self.send(line["from"], "AppendEntriesReply", success=False, matchIndex=0)
            return
        for index, entry in enumerate(entries, before + 1):
            if self.term_at(index) != entry["term"]:  # only what differs is cut: this may be an old message
                self.log = self.log[: index - 1] + [entry]
                self.must_store = True
        match = before + len(entries)
        self.commit = max(self.commit, min(line["leaderCommit"], match))
        self.send(line["from"], "AppendEntriesReply", success=True, matchIndex=match)

    def count_copy(self, line):
        if self.role != "leader" or line["term"] != self.term:
            return
        peer = line["from"]
        if line["success"]:
            self.match[peer] = max(self.match[peer], line["matchIndex"])
            self.next[peer] = self.match[peer] + 1
            self.advance_commit()
        else:
            self.next[peer] = max(self.match[peer] + 1, self.next[peer] - 1)
        if self.next[peer] <= len(self.log):
            self.send_entry(peer)

    def advance_commit(self):
        held = sorted([len(self.log), *self.match.values()])[len(self.peers) // 2]  # a majority has the log up to here
        if held > self.commit and self.term_at(held) == self.term:  # older entries only with one of this term (§5.4.2)
            self.commit = held

    # The state machine: a map, the same on every node

    def apply(self):
        for entry in self.log[self.applied : self.commit]:
            command = entry["command"]
            if command["op"] == "put":
                self.state[command["key"]] = command["value"]
            if self.role == "leader":
                self.lines.append({"type": "answer", "id": command["id"], "value": self.state.get(command["key"])})
        self.applied = max(self.applied, min(self.commit, len(self.log)))


def main():
    node = None
    for text in sys.stdin:
        line = json.loads(text)
        if line["type"] == "init":
            node = Node(line)
        for answer in node.handle(line):
            print(json.dumps(answer))
        sys.stdout.flush()


if __name__ == "__main__":
    main()
