lesson: A node comes back
minutes: 4
idea: >-
  A node was cut off for a while. It has heard no leader for a long time, so it wants to lead itself. But the others have a leader, and that
  one has done nothing wrong.
paper: thesis 4.2.3, 9.6
source: src/raft/election.rs live_leader
cluster:
  nodes: 3
  leader: n1
  set: {raft.election_timeout: 1s}
story: a_live_leader_keeps_its_office
steps:
  - say: >-
      In lesson 1, a node that heard nothing began a new term at once and asked for votes. The paper describes Raft like that at first. These
      nodes do one thing before: they ask the others whether they would vote for them. That step is called a *pre-vote*.
  - ask: n3 is cut off, and times out again and again. In which term is it when it comes back?
    answers:
      - In a much higher one: >-
          That happens only without pre-vote: one term for each try. All others would have to follow it into that term, and n1 would stop leading
          without a reason. That is the weakness.
      - In the next one, where it waits for answers: >-
          These nodes begin no term without a majority. Without pre-vote, a node that gets no answer tries again, each time in a new term. So it would not stop at one, and that is the
          weakness.
      - In the same as before: >-
          It has only asked whether the others would vote for it, and that changes no term.
    right: 3
  - do: cluster isolate n3
    expect: {event: became-pre-candidate node=n3}
  - say: >-
      A *pre-candidate* asks the others: would you vote for me? Only with the pre-votes of a majority does it begin a new term. n3 reaches
      nobody, so it stays in its term. Now its links are repaired.
    do: cluster heal
    expect: [{event: became-follower node=n3}, {never: became-candidate}, {run: leader, prints: n1}]
break:
  rule: R20
  falls: finds n3 in term 3
  say: >-
    There is a second guard: a node that hears its leader grants no vote and no pre-vote. What if the others did not follow this rule?
  then: >-
    n3 leads. No data is lost, but n1 had done nothing wrong, and for a moment nobody could write. With a bad cable that happens again and
    again.
remember: A node that wants to lead runs a pre-vote first, and those that hear a leader say no.
exercises:
  ask: Here nodes run without pre-vote. n3 is cut off for three seconds, and comes back. What is the role of n1 then?
  script: |
    cluster 3 pre_vote=off check_quorum=off
    elect n1
    isolate n3
    run 3s
    heal
    run 1s
    expect role n1 …
  answer: follower
  why: n3 had begun one term after the other. When it came back, n1 heard of a higher term than its own, and had to stop leading.
