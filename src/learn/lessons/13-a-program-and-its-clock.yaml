lesson: A program and its clock
minutes: 5
idea: >-
  Raft gives each node the same calls in the same order. That keeps copies of any program equal, not only of keys and values. Of any program?
paper: §2, thesis 6.4.1
source: src/replica/program/calls.rs add_call
cluster:
  nodes: 3
  leader: n1
  program: tickets
story: a_clock_within_its_bound_never_makes_a_lease_lie
steps:
  - say: >-
      Each node runs its own copy of a small program, its *state machine*. It sells tickets, and writes down when it has sold the last one. A *call* is an entry of the
      log: when it is committed, each copy gets it.
    do: call buy
    times: 3
    expect: {run: call --read last, prints: '"sold":3'}
  - ask: >-
      The program looks at its clock to write down the time. All clocks are right to the second. Do the three copies have the same state now?
    answers:
      - Yes, each has sold three tickets: >-
          The numbers of tickets are equal, and that is why people do not notice the difference for a long time.
      - No: >-
          They differ. Each copy got the call a moment later than the one before, and wrote down its own time.
      - Yes, Raft makes sure of that: >-
          Raft makes sure that all copies get the same calls. The effect of a call depends on the program.
    right: 2
  - say: >-
      You need no cluster to find that out. This command gives the same calls to several copies, in situations that occur on nodes. It looks for the
      fewest calls after which two copies differ.
    do: program check --example tickets
    expect: [{exit: 5}, {prints: clock}]
  - say: >-
      Each call has a time, which the leader has written into the log. It is the same for all copies. If a program uses this time, its copies stay
      equal. The same is true for random numbers, if the program takes them from the *seed* of the call.
    do: program check --example fair-tickets
    expect: {exit: 0}
break:
  rule: R99
  falls: finds a lease
  say: >-
    So a program must not use its clock. Raft uses clocks for timeouts, where a wrong one only costs time. It relies on them in one place: a leader may answer reads for the time in which the others have promised not to elect another one. Raft allows for
    clocks that run at different speeds. What if it did not?
  then: >-
    n1 still relies on the promise, while the faster clocks of the others say that its time has passed. They may elect a new leader now, and n1 would
    answer with old values.
remember: Copies stay equal if the same calls have the same effect. So a program must not use the clock of its machine.
exercises:
  ask: >-
    The clocks of n2 and n3 run faster than that of n1, within the bound. n1 is cut off, and n2 asks for votes 460 ms later. Who leads then?
  script: |
    cluster 3 lease_reads=on drift=10%
    clock n2 +10%
    clock n3 +10%
    elect n1
    run 100ms
    isolate n1
    tick 460ms
    campaign n2
    stabilize
    expect leader …
  answer: n2
  why: The lease of n1 had ended after 444 ms of its own time, so n1 gives no old answers.
