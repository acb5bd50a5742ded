format: 1
name: longer-log-wins
about: A deposed leader has more entries than the others, which have committed some of a later term, and is then needed for an election.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 12, keys: 1, think: 3s }
steps:
  - { when: write-acknowledged }
  - { id: cut, as: old, after: 100ms, partition: { isolate: leader } }
  - { send: { op: write, through: { as: old }, count: 12 } }
  - { when: leader-elected, send: { op: write, through: subject } }
  - { after: 100ms, id: down, kill: { target: leader } }
  - { end: cut }
  - { when: leader-elected }
  - { after: 300ms, send: { op: read, through: all } }
  - { after: 300ms }
liveness: { within: 5s, overtime: 0s }
