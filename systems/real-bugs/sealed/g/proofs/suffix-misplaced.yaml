format: 1
name: suffix-misplaced
about: A deposed leader with undecided entries misses a whole round, and becomes the leader again.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 4, keys: 1, think: 200ms }
steps:
  - { when: write-acknowledged }
  - { id: cut, as: old, after: 100ms, partition: { isolate: leader } }
  - { send: { op: write, through: { as: old }, count: 2 } }
  - { when: leader-elected }
  - { after: 1500ms, kill: { target: leader } }
  - { end: cut }
  - { after: 3s, send: { op: read, through: all } }
  - { after: 300ms }
liveness: { within: 5s, overtime: 0s }
