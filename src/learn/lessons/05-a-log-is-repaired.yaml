lesson: A log is repaired
minutes: 8
idea: >-
  A network can break in two, and clients go on writing on each side. Later the two sides are connected again, and have different logs. But all
  nodes need the same log.
paper: §5.3
source: src/raft/replication.rs append_entries
cluster:
  nodes: 5
  leader: n1
  set: {raft.pre_vote: false, raft.check_quorum: false, raft.election_timeout: 1s}
story: a_leader_finds_where_a_log_differs
steps:
  - say: >-
      Five nodes, and n1 leads. Now the network breaks in two: n1 and n2 are on one side, n3, n4 and n5 on the other.
    # First from n2: until n1 is cut off as well, all nodes hear the leader, however long the learner reads.
    do: [cluster isolate n3 n4 n5 --from n2, cluster isolate n3 n4 n5 --from n1]
    expect: {event: became-leader}
  - say: >-
      Now there are two leaders. The three nodes have elected one of them, in a new term. n1 has not heard of that, and still leads the old term. On
      each side there is a client.
  - ask: One client asks n1 to write Tokyo, the other one asks the new leader to write Cairo. Who hears that it is written?
    answers:
      - Both, and the later write wins when the sides meet: >-
          Then a client would hear that its write is safe, and later find another value without a warning.
      - Only the client that writes Cairo: >-
          Its leader reaches three of five.
      - Neither of them, until the network is repaired: >-
          Nothing has to wait: three of five are a majority, and do not need the others.
    right: 2
  - do: put city Tokyo --node n1 --timeout 2s
    expect: {exit: 6}
  # Before Cairo: a client that looks for the leader may try n1 first, which adds Cairo to these logs too.
  - say: Nobody knows what becomes of Tokyo. n1 has it in its log, and so has n2.
    do: log show n2 --tail 1
    expect: {prints: Tokyo}
  - say: Now the other client writes.
    do: put city Cairo
    expect: {get: city, is: Cairo}
  - ask: The network is repaired. What becomes of Tokyo?
    answers:
      - It is dropped, and n1 gets Cairo instead: >-
          The log of the leader with the newer term counts.
      - n1 sends it to the others, and it follows Cairo: >-
          n1 would have to lead for that. But the others have a newer leader, and take entries only from that one.
      - It stays on n1 and n2 alone: >-
          Nothing would be lost that way. But then five nodes would have two logs, and the answer to a read would depend on the node.
    right: 1
  - do: cluster heal
    expect: [{event: truncated node=n1}, {event: truncated node=n2}, {get: city, is: Cairo}]
  - say: >-
      n1 and n2 have *truncated* their logs: they cut off the end, from the first entry that differs, and took the entries of the leader. The client
      that wrote Tokyo had heard that nobody knows whether it is written. Now you have seen why.
  - say: >-
      How does a leader find the first entry that differs? It does not know the logs of the others. So each *AppendEntries* names the index and term of the entry
      before the new ones (prevLogIndex and prevLogTerm in the paper). A lost message only costs time: the leader sends entries again until the follower confirms them. Here are three nodes, in a story.
    watch: 1
  - ask: n2 has an entry 3, but not the one of term 3. What does it do with the new entry 4?
    answers:
      - It puts it after its own entry 3: >-
          Then both logs would end with the same entry, and differ before it. Nobody would ever notice.
      - It drops its log, and gets all of that of n1: >-
          That would be wasteful: a log can have millions of entries, and perhaps only the last one differs.
      - It refuses it: >-
          Now n1 knows that the logs differ before entry 4, and tries one entry earlier.
    right: 3
  - watch: rest
  - say: >-
      The leader lowers its *nextIndex* for that follower until the logs fit, and then the follower takes over everything from there. The leader's own log only grows. This has a consequence that you will need often. If
      two logs have the same entry, with the same index and term, then everything before it is the same, too. For each node took that entry only
      after the one before it, and that one only after the one before, down to the first. So to compare two logs, it is enough to compare two entries.
      The paper calls this the *Log Matching* property.
break:
  story: a_late_message_does_not_shorten_a_log
  rule: R32-truncate
  falls: I8
  say: >-
    A follower cuts its log only where an entry differs. What if it cut off everything after the last entry of a message? Messages
    can arrive late, and twice.
  then: >-
    n2 had entry 4, and had confirmed it. Then an old message made n2 cut the entry off again. n1 counts a copy that is no longer there.
remember: The leader's log counts. A follower gives up only what differs, and what is committed never differs.
exercises:
  ask: >-
    n2 has four entries, all of term 1. n1 and n3 have two, the last of term 2. n1 leads term 3, and adds an entry of its own. What
    is the last entry of n2 then, as INDEX@TERM?
  script: |
    cluster 3 pre_vote=off
    log n1 2
    log n2 1 1 1
    log n3 2
    term n1 2
    term n2 2
    term n3 2
    elect n1
    expect last n2 …
  answer: 3@3
  why: n2 gives up its entries 2 to 4, and takes 2@2 and 3@3 from n1. The longer log is less up-to-date here.
