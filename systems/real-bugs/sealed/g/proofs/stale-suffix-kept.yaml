format: 1
name: stale-suffix-kept
about: A deposed leader with undecided entries joins its successor.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 4, keys: 1, think: 200ms }
steps:
  - { when: write-acknowledged }
  - { id: cut, as: old, after: 100ms, partition: { isolate: leader } }
  - { send: { op: write, through: { as: old }, count: 2 } }
  - { when: leader-elected }
  - { after: 1s, end: cut }
  - { after: 2s, send: { op: read, through: all } }
  - { after: 300ms }
liveness: { within: 5s, overtime: 0s }
