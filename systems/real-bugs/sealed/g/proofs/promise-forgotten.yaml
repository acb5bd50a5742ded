format: 1
name: promise-forgotten
about: A node restarts after it has promised to a second leader, and the first one reaches it again.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 4, keys: 1, think: 200ms }
steps:
  - { when: write-acknowledged }
  - { id: a, as: old, after: 100ms, partition: { isolate: leader } }
  - { when: leader-elected, as: new }
  - { after: 500ms, send: { op: write, through: { as: new } } }
  - { after: 100ms, id: b, partition: { isolate: { as: new } } }
  - { end: a, restart: { target: followers } }
  - { after: 2s, end: b }
  - { after: 1500ms, send: { op: read, through: all } }
  - { after: 300ms }
liveness: { within: 5s, overtime: 0s }
