lesson: A write is on every node
minutes: 1
idea: The leader sends each entry to all others.
remember: Nothing is lost with one node.
paper: "5.3"
cluster: {nodes: 1, set: {raft.election_timeout: 300ms}}
steps:
  - say: A client writes.
    do: submit put colour violet
    expect: {get: colour, is: violet}
  - ask: How often was the key written?
    answers:
      - Once: There was one command.
      - Twice
    right: 1
    no: Count the commands.
  - do: submit incr count
    times: 2
    expect: {run: log show n1 --tail 1, prints: count, within: 30s}
