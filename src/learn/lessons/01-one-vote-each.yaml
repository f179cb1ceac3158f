lesson: One vote each
minutes: 5
idea: >-
  Copies of the same data are useful only if they agree. So in Raft one node leads, and all others do what it says. That is simple,
  until this node fails.
paper: §5.2
source: src/raft/election.rs judge_vote
cluster:
  nodes: 3
  leader: n1
  set: {raft.pre_vote: false, raft.check_quorum: false, raft.election_timeout: 1s}
story: a_vote_is_remembered_after_a_crash
steps:
  - say: >-
      Three programs run on this machine now: n1, n2 and n3. Each is a *node*, and keeps a copy of the same data. So that the
      copies agree, one of them is the *leader*: every change goes through it. The others are its *followers*. Now n1 leads,
      and tells the others twenty times a second that it is there. That message is a *heartbeat*.
  - ask: We pause n1. It is not dead, but it says nothing. Who leads next?
    answers:
      - n2, since it has the lowest number of the others: >-
          Then n2 and n3 would have to agree on which nodes still run, and that is the very thing
          that they cannot know.
      - Nobody, until the others are sure that n1 is dead: >-
          They can never be sure: a dead node and a slow one look the same from outside. So they do not try to find out.
      - The one of them that times out first: >-
          Each of them waits for a random time. Watch which one is first now.
    right: 3
  - do: cluster pause n1
    expect: {event: became-leader}
  - say: >-
      Read the events from the top. One node had heard no leader for too long: its *election timeout* passed. It became a
      *candidate*, voted for itself, and asked the others for their votes, with a message that the Raft paper calls *RequestVote*.
      Two votes of three are a *majority*, more than half, and
      that is enough. All of this happened in a new *term*: terms are numbered, and each has one leader at most. Any two majorities
      have a node in common, and that node has one vote in a term, so two candidates cannot both win. This is not the first
      term, since these nodes elected a leader before the lesson began.
  - say: Now n1 wakes up. It still believes that it leads the old term, until it hears of the newer one.
    do: cluster resume n1
    expect: {event: became-follower node=n1}
  - say: >-
      What if two nodes ask for the same vote? Real nodes do that too rarely, so we watch a *story*: the same program runs, but we
      choose when each message arrives.
    watch: 1
  - ask: n3 has voted for n1 in term 2. It crashes and starts again, and n2 asks it for its vote in term 2. What does n3 say?
    answers:
      - No, since it has voted in this term: >-
          Its vote for n1 was on disk before n1 got the answer.
      - Yes, since a node that starts has voted for nobody yet: >-
          Its memory is empty, that is true. But votes are not kept in memory alone.
      - Yes, if the log of n2 is as long as its own: >-
          n3 compares the logs, too, and lesson 4 shows why. But however good the log of n2 is, n3 has no vote left in this term.
    right: 1
  - watch: rest
  - say: >-
      The logs have an entry 2 now, though no client has written anything. n1 wrote it: every new leader begins with an empty entry, a *no-op*, which
      changes no data. Entry 2 of term 2 is also called `2@2`. It is *committed* when a majority has it, and then nothing can take it back any
      more.
break:
  rule: R1
  falls: I1
  say: What if n3 kept its vote in memory only?
  then: >-
    Term 2 has two leaders, which the paper's *Election Safety* property rules out. Each writes entries of its own under the same numbers, and nobody can say which of them count.
remember: A node has one vote in each term, and writes the vote to its disk before it gives it.
exercises:
  ask: n1 and n2 both ask for votes in term 2, and n3 hears n2 first. Who leads?
  script: |
    cluster 3 pre_vote=off
    campaign n1
    campaign n2
    deliver n2->n3
    stabilize
    expect leader …
  answer: n2
  why: n2 has its own vote and that of n3. When n1 asks, n3 has no vote left in this term.
