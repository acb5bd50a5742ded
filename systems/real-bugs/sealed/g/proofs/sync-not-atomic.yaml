format: 1
name: sync-not-atomic
about: A deposed leader with undecided entries is killed after it has stored its successor's round, and before it has replaced them.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 4, keys: 1, think: 200ms }
steps:
  - { when: write-acknowledged }
  - { id: cut, as: old, after: 100ms, partition: { isolate: leader } }
  - { send: { op: write, through: { as: old }, count: 2 } }
  - { when: leader-elected }
  - { after: 1s, load: { idle: { for: 3s } } }
  - { after: 300ms, end: cut }
  - { when: { event: after-write, path: journal, on: { as: old }, count: 2 }, restart: { target: subject } }
  - { after: 2s, send: { op: read, through: all } }
  - { after: 300ms }
liveness: { within: 5s, overtime: 0s }
