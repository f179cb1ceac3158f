lesson: When is a write safe?
minutes: 5
idea: >-
  A disk can burn, and a machine can lose power. When can a client be sure that its write is safe? And what does it hear before that?
paper: §5.3, thesis 3.8
source: src/raft/durability.rs hold
cluster:
  nodes: 3
  leader: n1
  set: {raft.pre_vote: false, raft.check_quorum: false, raft.election_timeout: 1s}
story: only_what_is_on_disk_counts_as_written
steps:
  - say: >-
      A *client* is a program that reads and writes. It sends a write to the leader. The leader puts it at the end of its *log*,
      the list of all changes in their order, and sends this new *entry* to its followers. The Raft paper calls that message
      *AppendEntries*.
    do: put city Oslo
    expect: {get: city, is: Oslo}
  - say: >-
      The *revision* is the place of the entry in the log. It is not 1, because the cluster has already written a few entries about
      itself, such as the list of its nodes.
  - say: How does a client know the leader? It does not have to. Here it knows only n2.
    do: put city Cairo --node n2
    expect: {exit: 4}
  - say: >-
      n2 takes no write, and says who leads. A client then asks that node, and remembers it. raftctl does that by itself, unless you bind it to
      one node with `--node`. If n2 knew no leader either, the client would ask the next node.
  - ask: Now n2 and n3 are paused, and a client writes again. Only n1 has the entry. What does the client hear?
    answers:
      - That it is written, since the leader has it on disk: >-
          One disk is not enough: if n1 burned down now, the others would go on without ever having heard of this write.
      - That nobody knows whether it will be written: >-
          That is no excuse. It is the only true answer.
      - That it failed, since too few nodes have it: >-
          Careful: it may still succeed. The entry is in the log of n1, and n1 sends it on as soon as the others answer. A client that
          believes in a failure writes again, and then the write is there twice.
    right: 2
  - do: [cluster pause n2 n3, put city Rome --timeout 2s]
    expect: {exit: 6}
  - say: Exit code 6 means that nobody knows. So scripts can distinguish it from a failure. Now the others wake up.
    do: cluster resume n2 n3
    expect: {get: city, is: Rome}
  - say: >-
      n2 and n3 have taken the entry. With n1 that is more than half, and the entry is committed: nothing can take it back any
      more. The *commit index* of n1, the number of its last committed entry, moves on, and its next AppendEntries tells the others so.
      Each node then applies the entry to its *state machine*, which here is the map of keys and values.
break:
  rule: R53-ack
  falls: I8
  say: A follower confirms an entry when the entry is on its disk. What if it confirmed the entry as soon as it is in memory?
  then: >-
    n1 counts three copies and tells the client that the write is safe. But the entry is only on the disk of n1. If the power fails
    now, a committed write can be lost.
remember: A write is safe when the leader that took it knows that a majority has it on disk. Before that, nobody knows.
exercises:
  ask: Of five nodes, n2 and n3 have slow disks. Entry 3 is sent to all. Up to which entry has n1 committed?
  script: |
    cluster 5
    elect n1
    persist off n2 n3
    propose n1
    stabilize
    expect commit n1 …
  answer: 3
  why: n1, n4 and n5 have entry 3 on disk. That is a majority, however slow the others are.
