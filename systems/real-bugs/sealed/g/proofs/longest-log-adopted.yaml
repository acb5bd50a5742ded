format: 1
name: longest-log-adopted
about: A deposed leader has more entries than the others, which have decided some in a later round, and is then needed for an election.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 12, keys: 1, think: 3s }
steps:
  - { when: write-acknowledged }
  - { id: cut, as: old, after: 100ms, partition: { isolate: leader } }
  - { send: { op: write, through: { as: old }, count: 12 } }
  - { when: leader-elected }
  - { after: 100ms, send: { op: write, through: leader } }
  - { after: 100ms, id: down, kill: { target: leader } }
  - { end: cut }
  - { after: 3s, send: { op: read, through: all } }
  - { after: 300ms }
liveness: { within: 5s, overtime: 0s }
