lesson: A read from the past
minutes: 4
idea: >-
  A read changes nothing, but its answer can do harm if it was true only a minute ago. Here is a node that could easily give such an
  answer.
paper: §8, thesis 6.4
source: src/raft/read_index.rs begin_read_round
cluster:
  nodes: 3
  leader: n1
  set: {raft.election_timeout: 1s}
story: a_cut_off_leader_gives_no_old_answers
steps:
  - say: >-
      The city is Oslo. Then n1 is cut off from the other nodes, though not from us, and the city changes. In lesson 5, a leader without a
      majority went on leading. These nodes have one more rule, as real clusters do: such a leader steps down after an election timeout.
    do: [put city Oslo, cluster isolate n1, put city Cairo]
    expect: {get: city, is: Cairo}
  - ask: n2 and n3 have elected a leader without n1. We ask n1 for the city. What does it say?
    answers:
      - Oslo, since that is what it has: >-
          But then a client that has just written Cairo would read that this never happened.
      - Neither of them: >-
          n1 cannot know whether Oslo is still true, so it gives no answer.
      - Cairo, since a majority has decided that: >-
          No message about Cairo can reach n1.
    right: 2
  - do: get city --node n1 --timeout 1s
    expect: {exit: 4}
  - say: >-
      Before a node answers a read, it makes sure that there is no newer leader: the leader sends the others a *heartbeat*. A follower asks the
      leader for its *commit index*, and answers once it has applied all entries up to there. Such a read is *linearizable*. n1 reaches no other node, so it cannot ask. If you prefer an old answer to none, you can ask for one.
    do: get city --node n1 --consistency stale
    expect: {prints: Oslo}
  - say: A *stale* read returns what that node knows at the moment. When its links are repaired, n1 gets the newer entries.
    do: cluster heal
    expect: {run: get city --node n1, prints: Cairo}
break:
  rule: R93-quorum
  falls: I12
  say: What if a leader answered without asking?
  then: >-
    n1 answers with the value from before the last write. The client works with an old value, and does not notice it.
remember: Before a node answers a read, it makes sure that there is no newer leader.
exercises:
  ask: Of three nodes, n3 is cut off. After three seconds, who leads?
  script: |
    cluster 3
    elect n1
    isolate n3
    run 3s
    expect leader …
  answer: n1
  why: n1 still hears n2, and two of three are a majority. So n1 still leads, and may answer reads.
