format: 1
name: heartbeat-commits-stale-entries
about: A deposed leader with uncommitted entries gets a heartbeat before the entries that replace them.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 4, keys: 1, think: 100ms }
steps:
  - { when: write-acknowledged }
  - { id: cut, as: old, after: 100ms, partition: { isolate: leader } }
  - { send: { op: write, through: { as: old }, count: 2 } }
  - { when: leader-elected }
  - { after: 1s, end: cut }
  - { after: 1500ms, send: { op: read, through: all } }
  - { after: 300ms }
liveness: { within: 5s, overtime: 0s }
