lesson: Two nodes and a witness
minutes: 5
idea: >-
  You have two machines, and want the service to survive when one of them dies. So you run a node on each. That makes it worse, until you add a small file.
paper: §2
source: src/raft/witness.rs may_own
cluster:
  nodes: 2
  leader: n1
story: a_witness_lets_one_of_two_go_on_and_never_both
steps:
  - say: n1 leads, and n2 has everything that n1 has.
    do: put city Oslo
    expect: {run: get city --node n2, prints: Oslo}
  - ask: n2 dies. n1 still has all data. What can a client do at n1 now?
    answers:
      - Read and write, because n1 leads and has everything: >-
          n1 cannot know whether n2 is dead. If only the link between them were cut, n2 would think the same, and both would take writes.
      - Read, but not write: >-
          n1 may not even answer reads. If n2 led by now, the answer could be old.
      - Nothing: >-
          More than half of two nodes is two nodes.
    right: 3
  - do: [cluster kill n2, get city --timeout 2s]
    expect: {exit: 4}
  - say: >-
      So two nodes stop when n1 dies, and also when n2 dies. One node alone would stop half as often. Three nodes would go on, but you have two machines.
      What is missing is only somebody who says which of the two may go on. That can be a *witness*: a small object that both nodes can reach, such as a file
      on a share. It has no log and runs no program.
    watch: rest
break:
  rule: R142-owner
  falls: I5
  say: The witness is a note, and works only if both nodes obey it. What if n2 went on although the witness names n1?
  then: Now both lead, and each has committed an entry 4 of its own. Two clients have heard that their entry is safe, and one of these will be lost.
remember: Two voters are worse than one. With a witness, one of them can go on, and never both.
exercises:
  ask: n1 leads. The link to n2 is cut, and n1 cannot reach the witness either. n2 can. Who leads a few seconds later?
  script: |
    cluster 2 witness=on
    elect n1
    run 2s
    witness off n1
    isolate n1
    run 5s
    expect leader …
  answer: n2
  why: n1 cannot write its name into the witness, so it steps down. n2 has everything that is committed, and writes its own name.
