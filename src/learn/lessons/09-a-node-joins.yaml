lesson: A node joins
minutes: 4
idea: >-
  A cluster can grow while it works. But a majority of three is two, and a majority of four is three. The delicate moment is the one in
  which some nodes count to three, and others to four.
paper: §6, thesis 4
source: src/raft/quorum.rs tally
cluster:
  nodes: 3
  leader: n1
  set: {raft.election_timeout: 1s}
story: a_new_majority_needs_the_old_one
steps:
  - say: Three nodes run, and we want a fourth. n4 starts with an empty log.
  - ask: From when on does the vote of n4 count?
    answers:
      - From when it has all entries, and the log says that it votes: >-
          Both are needed.
      - From its start, since four nodes run then: >-
          Then three votes of four would be needed at once, while n4 has no entries yet. If another node died now, the cluster would stop.
      - From when all four nodes have agreed to it: >-
          That sounds safe. But then a single node that is down could keep the cluster from growing, just when it needs another node.
    right: 1
  - do: cluster scale 4
    expect: [{event: learner-ready}, {run: member list, prints: n4}]
  - say: >-
      n4 has joined as a *learner*: it gets all entries, and has no vote. If it counted at once, three of four would be needed while n4 can
      confirm nothing new, and one more failure would stop all writes. When it had all entries, the leader wrote the new list of voters into the log.
      Each node uses the new list from the moment in which it has that entry. A node is removed by a new list, too. A leader that removes
      itself goes on leading until that list is committed, and then steps down.
break:
  rule: R73-elect
  falls: I4
  say: >-
    Now two nodes join at once: three voters become five. Not all nodes hear of that at the same time. So during the change a leader needs two
    majorities, one of the old voters and one of the new. The paper calls this *joint consensus*. What if the new majority were enough?
  then: >-
    n1 and n2 are two of the old three. n3, n4 and n5 are three of the new five. These two majorities have no node in common, so both can elect
    a leader.
remember: The voters are written in the log, and while they change, the old majority must agree, too.
exercises:
  ask: Of four voters, n3 and n4 are dead. n1 writes entry 3. Up to which entry has it committed?
  script: |
    cluster 4
    elect n1
    crash n3
    crash n4
    propose n1
    run 200ms
    expect commit n1 …
  answer: 2
  why: Two of four are not more than half. So four nodes can lose one, just like three. That is why clusters have an odd number of voters.
