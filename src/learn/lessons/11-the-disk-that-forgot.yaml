lesson: The disk that forgot
minutes: 4
idea: >-
  Everything so far relied on disks that keep what was written. Some do not: a sector goes bad, or a user restores an old copy. What can a
  node with such a disk still do?
paper: thesis 3.8, and raftctl's own rules
source: src/raft/recovering.rs end_recovering
story: a_node_that_lost_entries_gives_no_vote
steps:
  - say: >-
      A node has entry 3 and confirms it, and the leader counts this copy. That is how a leader *commits* an entry of its term: it is on the disks of a majority.
      Now one of these disks loses it.
    watch: 2
  - ask: n3 never had entry 3, and asks n2 for its vote. The log of n2 is no longer than that of n3 now. May n2 say yes?
    answers:
      - Yes, both logs end alike: >-
          By the rule of lesson 4 it may. But that rule trusts the log of n2, and this log lacks an entry that n2 has confirmed.
      - No, not before its log is repaired: >-
          n2 knows that something is missing, though not what.
      - No, and it may never vote again: >-
          It may not vote now. But the others have the missing entries, and when n2 has them again, it is as good as before.
    right: 2
  - watch: rest
  - say: >-
      n2 found the damage because every entry has a checksum. It asked the leader which entries its log must have, took the missing ones, and has
      voted again since then. A node that has lost its whole disk has forgotten its votes, too. So it must be removed, and join again as a new node.
  - say: >-
      n2 told the truth about its log, and Raft relies on that. It protects from nodes that die, are slow or say what they have lost, and not from nodes that lie: one
      that votes twice on purpose, or confirms what it does not have, can violate every safety property. Other algorithms protect from such nodes (look for
      "Byzantine faults"), and need more nodes and more messages. So let only machines that you trust into a cluster.
break:
  rule: R64-vote
  falls: I4
  say: What if n2 had voted as if nothing had happened?
  then: n3 leads without entry 3, though a client has heard that the entry is safe. One bad sector was enough.
remember: A node that has lost entries gives no vote until it has them again.
exercises:
  ask: >-
    n2 has lost all entries from 3 on, and n1, which leads, has eight. n1 repairs n2 and adds an entry of its own term. Which one is the last of
    n2 then, as INDEX@TERM?
  script: |
    cluster 3
    elect n1
    propose n1 6
    stabilize
    crash n2
    restart n2 damaged=3
    run 3s
    propose n1
    run 1s
    expect last n2 …
  answer: 9@2
  why: n1 has led term 2 all the time. It sends n2 entries 3 to 8 again, and then the new one.
