# The riddles of `raftctl hunt`. `rule` is the rule that the cluster breaks, and `script` the name of the shipped script that
# it runs. `tempting` has other rules that the player may suspect, and why each was kept.
- title: Two leaders
  level: 1
  symptom: >-
    n1 and n2 both say that they lead term 2, and both take writes.
  hints:
    - >-
      A majority of three is two. Who has elected whom?
    - >-
      The log of n3 says what it did before and after its process was killed.
  rule: R1
  script: a_vote_survives_a_restart
  solution: >-
    n3 voted for n1 and was killed. Its vote was not on its disk, so it voted a second time, for n2.
  tempting:
    R16: >-
      n3 knows that it has one vote in each term. After its restart it no longer knew that it had given it.
    R18: >-
      Each vote was counted once. There was one too many.
- title: The leader that knows nothing of it
  level: 1
  symptom: >-
    A client was told that its write, entry 3, is done. Now n5 leads, and has something else there.
  hints:
    - >-
      `raftctl log diff` says which nodes have the entry that n5 lacks.
    - >-
      n2 and n3 have it, and both have voted for n5. What should they have compared?
  rule: R16-log
  script: a_candidate_without_a_committed_entry_cannot_win
  solution: >-
    n2 and n3 voted for n5, though its log ended earlier than their own. With their refusal n5 could not have won.
  tempting:
    R47: >-
      The entry was committed by the leader of its own term, once three of five disks had it. That was right.
    R1: >-
      No node has forgotten a vote, a term or an entry.
- title: The log that became shorter
  level: 1
  symptom: >-
    n1 has told a client that entry 4 is written. Of three disks, only that of n1 has it.
  hints:
    - >-
      n2 had more entries than now. Its log says what became of them.
    - >-
      It was an old message, and it contradicted nothing. When may a follower cut its log?
  rule: R32-truncate
  script: a_late_short_append_does_not_cut_the_log
  solution: >-
    An AppendEntries that had been under way for long reached n2, which cut everything after it. Only an entry that differs is a
    reason to cut.
  tempting:
    R53: >-
      The entry was on the disk of n2 when n2 acknowledged it. It was cut off later.
    R36: >-
      n1 counted only what n2 had acknowledged.
- title: A majority, and yet lost
  level: 2
  symptom: >-
    Entry 2 was on three of five disks, and was confirmed. Now n5 leads, and will replace it by its own entry 2.
  hints:
    - >-
      In which term was entry 2 of n1 written, and in which term was it committed?
    - >-
      n5 had the right to win: its last entry is of a later term than those of n3 and n4. So what came too early?
  rule: R47
  script: figure_8_an_old_term_is_not_committed_by_counting
  solution: >-
    In term 4, n1 counted the copies of an entry of term 2. That proves nothing: whoever has an entry of term 3 can still
    win. Only an entry of term 4 on a majority would have made both safe.
  tempting:
    R16: >-
      n3 and n4 compared the logs as they should: the last entry of n5 is of a later term than theirs.
    R32: >-
      No follower has cut its log without a reason.
- title: Back at its desk
  level: 2
  symptom: >-
    n1 has given out entry 3 of term 2 twice, each time for something else.
  hints:
    - >-
      With how many votes does n1 lead?
    - >-
      It led before its process was killed. What is a node after it has started?
  rule: R3
  script: a_node_never_resumes_its_leadership
  solution: >-
    After its restart n1 went on leading, though it had lost an entry that it had already sent. A node that starts is a
    follower, and must be elected again, in a new term.
  tempting:
    R1: >-
      The term and the vote of n1 were on its disk, and it still knew both.
    R16: >-
      No node has voted twice: n1 did not even ask.
- title: One data, two values
  level: 2
  symptom: >-
    n3 was cut off for a while. Since it is back, it reads other data than n1 and n2.
  hints:
    - >-
      n3 has entries that nobody else has. Up to where does it take them for committed?
    - >-
      n1 has sent it nothing but heartbeats so far. What does a heartbeat say of the log of its receiver?
  rule: R40
  script: a_heartbeat_commits_only_what_was_proven_equal
  solution: >-
    A heartbeat said that n1 has committed more, and n3 applied its own entries up to there. It may go only as far as an
    AppendEntries of this leader has proved that the logs are equal.
  tempting:
    R32: >-
      That is the same rule for AppendEntries with entries, and none has reached n3 yet.
    R47: >-
      n1 committed an entry of its own term, which a majority had.
- title: Sent is not received
  level: 3
  symptom: >-
    n1 has told a client that entry 5 is written. Only its own disk has it.
  hints:
    - >-
      n2 has part of what n1 has sent, and has acknowledged exactly that part.
    - >-
      n1 knows what it has sent and what was acknowledged. Which of the two has it counted?
  rule: R36-sent
  script: half_of_what_was_sent_moves_the_peer_by_half
  solution: >-
    The last of three messages got lost. When n2 acknowledged an earlier one, n1 took everything it had sent for received.
  tempting:
    R47: >-
      The entries are of the term of their leader, so it may count copies. It counted one that is not there.
    R53: >-
      n2 acknowledged nothing that its disk lacks.
- title: Ahead of its own disk
  level: 3
  symptom: >-
    n1 answers questions from entry 3, and its disk ends with entry 2. The disks of n2 and n3 have all three.
  hints:
    - >-
      The entry is rightly committed: two of three disks have it.
    - >-
      What happens if n1 loses power now, and has to explain what it has told its clients?
  rule: R48
  script: a_leader_commits_with_its_followers_while_its_own_disk_is_slow
  solution: >-
    n1 applied an entry that its own disk did not have yet. After a crash its data would be older than what it has shown. It
    may commit with the others, and has to wait for its own disk before it applies.
  tempting:
    R47: >-
      It counted the disks of n2 and n3, which have the entry. That is a majority without its own.
    R53: >-
      n2 and n3 had the entry on their disks when they acknowledged it.
- title: Nothing wrong on any disk
  level: 3
  symptom: >-
    A client reads from n1 what was true a while ago. A newer value was confirmed before it asked.
  hints:
    - >-
      All disks are as they should be. n1 and n3 both lead, in different terms, and that may happen for a while.
    - >-
      How could n1 have found out that it leads no longer, before it answered?
  rule: R93-quorum
  script: a_leader_in_a_minority_does_not_answer_from_the_past
  solution: >-
    n1 was cut off with one other node and took itself for the leader. Before it answers a read, a leader has to hear from a
    majority that it still leads.
  tempting:
    R22: >-
      A leader without a majority steps down after an election timeout. Until then it may believe that it leads.
    R7: >-
      n1 has heard of no newer term, so it could not follow it.
