lesson: The leader dies before it answers
minutes: 4
idea: >-
  A leader can die at any moment, also between a write and its answer. Then a client waits for a node that will never answer.
paper: §5.3, §5.4.1
source: src/raft/election.rs judge_vote
cluster:
  nodes: 3
  leader: n1
  set: {raft.pre_vote: false, raft.check_quorum: false, raft.election_timeout: 1s}
story: who_lacks_a_committed_entry_cannot_win
steps:
  - say: n1 leads. From now on, the answers of the others to n1 are lost. They still get the messages of n1.
    do: cluster isolate n2 n3 --one-way --from n1
  - say: A client writes a city, and waits. n1 sends the entry on, and waits, too. This is the log on the disk of n2.
    do: put city Lima &
    expect: {run: log show n2 --tail 1, prints: Lima}
  - ask: n2 has the entry, and n1 does not know that. Now n1 dies. What does the client hear?
    answers:
      - That it is written: >-
          The client asks the next leader, and that one has the entry.
      - That it failed, since n1 had not confirmed it: >-
          Nothing is undone when a leader dies. The next leader keeps the entries in its log,
          and finishes them.
      - That nobody knows, as in lesson 3: >-
          In lesson 3 there was no other leader that the client could ask. Now there will be one.
    right: 1
  - do: [cluster kill n1, cluster heal n2 n3]
    expect: [{event: became-leader}, {get: city, is: Lima}]
  - say: >-
      Nobody has waited for an election timeout here, because the machine of n1 has reported that its process is gone. That only saves time.
      Could a node without the entry have won? No. A *RequestVote* names the last entry of the candidate.
      A voter compares the end of both logs, and refuses a candidate whose log is less up-to-date than its own.
      The log whose last entry has the higher term is more up-to-date. Only if these terms are equal does the longer log win.
      An entry that is *committed* is in the logs of a majority, and no candidate wins without the vote of one of these nodes.
break:
  rule: R16-log
  falls: I4
  say: What if a node gave its vote to any candidate that asks?
  then: >-
    n3 leads now, and its log counts. The entry that a client was promised is not in it.
remember: The winner of an election has every committed entry, because the voters look at its log.
exercises:
  ask: >-
    n1 has four entries, the last of term 1. n3 has two, the last of term 3. (Every log begins with an entry of term 1; `log` adds others.) n3
    asks n1 for its vote in term 4. Which node has the vote of n1 then?
  script: |
    cluster 3 pre_vote=off
    log n1 1 1 1
    log n2 1 1 1
    log n3 3
    term n1 3
    term n2 3
    term n3 3
    campaign n3
    deliver n3->n1
    expect vote n1 …
  answer: n3
  why: The later term wins, whatever the length. Only between logs whose last entries have the same term does the longer one win.
