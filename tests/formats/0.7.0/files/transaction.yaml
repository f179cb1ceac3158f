if:
  - { key: colour, value: blue }
  - { key: count, version: 1 }
  - { key: gone, exists: false }
then:
  - { op: put, key: shape, value: round }
  - { op: append, key: list, value: "b," }
  - { op: incr, key: count, by: 2 }
  - { op: lease, key: shape, ttl_ms: 2592000000 }
  - { op: get, key: colour }
else:
  - { op: delete, key: colour }
