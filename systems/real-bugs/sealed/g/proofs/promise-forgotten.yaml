format: 1
name: promise-forgotten
about: A node restarts after it has promised to a second leader, and the first one reaches it again.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 4, keys: 1, think: 200ms }
steps:
  - { when: write-acknowledged }
  # This shifts the node's rounds of heartbeats, so that only one node takes over.
  - { after: 0ms..300ms, restart: { target: n1 } }
  - { id: a, after: 600ms..900ms, partition: { isolate: n3 } }
  - { when: leader-elected }
  - { after: 500ms, send: { op: write, through: n2 } }
  - { after: 100ms, id: b, partition: { isolate: n2 } }
  - { end: a, restart: { target: n1 } }
  - { after: 2s, end: b }
  - { after: 1500ms, send: { op: read, through: all } }
  - { after: 300ms }
liveness: { within: 5s, overtime: 0s }
