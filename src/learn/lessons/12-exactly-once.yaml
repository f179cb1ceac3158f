lesson: Asked twice
minutes: 4
idea: >-
  A client that gets no answer has to send its request again. But adding one twice is not the same as adding one, and the client cannot know whether
  the first request has arrived.
paper: §8, thesis 6.3
source: src/kv/state_machine/sessions.rs execute_once
cluster:
  nodes: 3
  leader: n1
  set: {raft.pre_vote: false, raft.check_quorum: false, raft.election_timeout: 1s}
story: a_write_that_is_sent_twice_counts_once
steps:
  - say: n1 leads. As in lesson 4, the answers of the others to n1 are lost from now on.
    do: cluster isolate n2 n3 --one-way --from n1
  - say: >-
      Four clients add one to the same number. n1 writes that into its log, and sends it on. But it gets no confirmation, so it cannot answer any of
      them.
    do: incr likes &
    times: 4
    expect: {run: log show n2 --tail 4, prints: likes}
  - ask: Now n1 is killed. The four writes are in the logs of n2 and n3, and each client sends its own again. What is the number in the end?
    answers:
      - 4: >-
          Every write has arrived twice, and counts once.
      - 8: >-
          Eight writes have arrived, that is true. But a write has its effect only the first time.
      - 4 or more, depending on who was quick: >-
          The result does not depend on luck, so a client can safely try again.
    right: 1
  - do: [cluster kill n1, cluster heal n2 n3]
    expect: {get: likes, is: 4}
  - say: >-
      Each client has a *session*, and numbers its writes in it. The numbers are in the log, so every node knows them. If a write arrives again, it
      changes nothing, and gets the same answer as the first time.
break:
  rule: R107
  falls: finds 2
  say: What if only the leader remembered the numbers, and not its followers?
  then: >-
    n2 led next, and did not know this number. So it added one again. The client wanted to count one visit, and two were counted.
remember: A client may send a write as often as necessary, if all nodes remember its number.
exercises:
  ask: A client sends write 1 twice and write 2 once. Each adds one. How many visits are there?
  script: |
    cluster 3
    elect n1
    submit n1 incr visits session=7 serial=1
    stabilize
    submit n1 incr visits session=7 serial=1
    submit n1 incr visits session=7 serial=2
    stabilize
    expect count n1 visits …
  answer: 2
  why: The second write 1 is answered from the table of the session. It needs no entry, and has no effect.
