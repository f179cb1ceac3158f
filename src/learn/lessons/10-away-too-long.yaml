lesson: Away too long
minutes: 4
idea: >-
  A log that keeps everything fills the disk one day. So nodes drop old entries. But another node may have been down, and may need just these.
paper: §7
source: src/raft/snapshot.rs snapshot_installed
cluster:
  nodes: 3
  leader: n1
  set: {raft.election_timeout: 1s, storage.snapshot_every: 10, storage.retain_entries: 0}
story: a_snapshot_keeps_what_follows_it
steps:
  - say: >-
      A client adds one fifteen times. That makes fifteen entries, but only the result matters, which is 15. So a node drops the beginning of its log
      from time to time: here after every ten entries, so that you can see it. That is *log compaction*. n3 is down meanwhile.
    do: cluster kill n3
  - do: incr visits
    times: 15
    expect: {get: visits, is: 15}
  - ask: n3 comes back. The first entries that it has missed are in nobody's log any more. How does it catch up?
    answers:
      - It cannot, and a person has to set it up again: >-
          No person is needed. The leader still has the data that these entries have produced.
      - It gets the result of the entries: >-
          That is also faster than fifteen entries, or fifteen million.
      - It gets only new entries, and the old number stays wrong: >-
          Then n3 would count from 0, and its data would differ from that of the others for ever. A node takes no entry if it lacks the one before it.
    right: 2
  - do: cluster start n3
    expect: [{event: snapshot-installed node=n3}, {run: get visits --node n3, prints: 15}]
  - say: >-
      A *snapshot* is a file with the result of all entries up to a certain one. It also has the number and the term of that entry, so that
      the next entry can be checked, and it lists the voters. A node drops entries only when it has a snapshot of them. The leader
      has sent its snapshot to n3, in *InstallSnapshot* messages, and then the entries after it.
break:
  rule: R86
  falls: I9
  say: >-
    A node may have later entries than the snapshot that it gets. If its log also has the last entry of the snapshot, it keeps them. What if it dropped its whole log, and began with the
    snapshot?
  then: n1 has counted the copy of entry 4 on n2, and a client has heard that the entry is safe. Now it is on one disk only.
remember: In a log that agrees with it, a snapshot replaces the entries that it covers, and nothing else.
exercises:
  ask: n1 has ten entries. It takes a snapshot of all of them, and also keeps the last two entries. Which entry is the first in its log?
  script: |
    cluster 3 retain=2 retain_max=2
    elect n1
    propose n1 8
    stabilize
    snapshot n1
    expect first n1 …
  answer: 9
  why: Entries 1 to 8 are dropped. The last two stay for followers that are only a little behind.
