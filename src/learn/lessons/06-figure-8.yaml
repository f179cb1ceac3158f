lesson: Figure 8
minutes: 5
idea: >-
  Most people who write a Raft of their own make a mistake at figure 8 of the Raft paper. The figure is about one question, and the
  answer seems to be clear.
paper: §5.4.2, figure 8
source: src/raft/replication.rs advance_commit
story: figure_8
steps:
  - say: >-
      Five nodes, in a story. Remember two things. An entry is *committed* when it can never be lost again. And each entry keeps the
      number of the *term* in which a leader wrote it: that is the number that you see in the logs.
    watch: 3
  - ask: Entry 2 of term 2 lies on the disks of n1, n2, n3 and n4. That is four of five. May n1 call it committed?
    answers:
      - Yes, four of five are a majority: >-
          A majority is enough only for an entry of the leader's own term, as in lesson 3. n1 leads term 4 now.
      - Yes, since n1 has written it itself: >-
          It has, in term 2. But another node has led since then.
      - No, not yet: >-
          A node without this entry can still win an election. Keep an eye on n5.
    right: 3
  - watch: rest
  - say: >-
      n5 could win. Its last entry is of term 3, and those of its voters were of term 2, which is older. So n5 led, and replaced an
      entry that four of five disks had held.
  - say: >-
      That is why a leader does not commit an entry of an earlier term by counting its copies. It waits until an entry of its own
      term is on most disks. From then on, no node without that entry can win, and all entries before it are safe, too. That is why every
      leader begins with a *no-op*, an empty entry: here it is entry 3 of n1, of term 4.
  - say: >-
      With this rule, Raft has the five properties in figure 3 of the paper. A term has one leader at most (*Election Safety*). A leader only adds to its log
      (*Leader Append-Only*). Two logs with the same entry agree up to there (*Log Matching*). Each later leader has all that is committed
      (*Leader Completeness*). And no two nodes apply different entries at one index (*State Machine Safety*).
break:
  rule: R47
  falls: I4
  say: What if n1 had counted the copies, and called the entry committed?
  then: >-
    n1 has called the entry safe. Now n5 leads without it. No disk has failed, and each node has voted by the rules. The
    leader has only counted too soon.
remember: >-
  An entry of an old term must not be committed by counting copies, because a node without it may still win. It is committed together
  with an entry of the leader's own term.
exercises:
  ask: >-
    The same story, but n1 gets its own entry 3 of term 4 to n3 and n4 before it dies. n5 asks for votes again. Is it leader or
    follower afterwards?
  script: |
    cluster 5 pre_vote=off check_quorum=off
    log n1 2
    log n2 2
    log n3 2
    log n4 2
    log n5 3
    term n1 3
    term n2 3
    term n3 3
    term n4 3
    term n5 3
    cut n1 n2 n3 n4 | n5
    elect n1
    crash n1
    heal
    elect n5
    expect role n5 …
  answer: follower
  why: >-
    n2, n3 and n4 have an entry of term 4 now, which is newer than the one of term 3. They give n5 no vote. So entry 3 is committed, and
    entry 2 with it.
