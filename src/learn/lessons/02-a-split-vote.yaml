lesson: A split vote
minutes: 4
idea: >-
  Two nodes ask for votes at the same moment, and each gets half of them. There is no referee, and every node knows only what the
  others have told it.
paper: §5.2, §9.3
source: src/raft/election.rs draw_timeout
story: equal_votes_are_followed_by_another_try
steps:
  - say: >-
      A *candidate* is a node that wants to lead, and it needs the votes of more than half of the nodes. It asks for them with
      *RequestVote* messages. Here are four nodes,
      in a story: nothing runs on your machine, and the messages arrive in the order that we want to see.
    watch: 2
  - ask: n1 and n4 have two votes each, and three are needed. What happens next?
    answers:
      - The votes are taken back, and given again: >-
          A vote that can be taken back is worth nothing: a candidate may have counted it already.
      - n1 and n4 ask again in the same term until one has three: >-
          Nobody has a vote left in this term, so they could ask for ever.
      - Nobody wins, and each node waits for another while: >-
          The node whose time is the shortest begins the next term. Watch which one it is.
    right: 3
  - watch: rest
  - say: >-
      That was a *split vote*. Each node had then drawn a new *election timeout*, by chance, and that of n2 was the shortest. It asked before the others did, in a new *term*, and in a
      new term each node has a new vote.
  - say: >-
      How long should a node wait? A message and its answer must fit many times into this time. If it is shorter than a message takes, nodes
      ask for votes although their leader is well, and no leader stays. If it is a minute, nobody leads for a minute when a leader has died.
      Usual are some tenths of a second. Bad times and slow messages can only stop the cluster: they never lose what is committed.
break:
  rule: R12
  falls: finds nobody
  say: What if they all waited equally long?
  then: >-
    All four time out at the same moment and vote for themselves, in one term after the other. No safety property is violated, and
    still no node ever leads. Random times end this.
remember: Randomized election timeouts end what equal ones would repeat for ever.
exercises:
  ask: Of five nodes, n1 and n5 ask for votes. n2 and n3 hear n1 first, n4 hears n5 first. Who leads?
  script: |
    cluster 5 pre_vote=off
    campaign n1
    campaign n5
    deliver n1->n2 n1->n3
    deliver n5->n4
    stabilize
    expect leader …
  answer: n1
  why: n1 has three votes of five, its own among them. With an odd number of nodes two candidates cannot tie, if all of them vote.
