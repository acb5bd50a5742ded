format: 1
name: failed-write-hides-commits
about: A write to the value log stores only a prefix, and the server is killed after later commits.
cluster: { nodes: 1 }
workloads:
  - set: { clients: 2, keys: 2, think: 0s..2ms, mix: { add: 1 } }
steps:
  - { when: write-acknowledged }
  - { after: 50ms, disk: { io-error: { target: n1, operations: [write], partial: true, once: true, for: 50ms } } }
  - { after: 150ms, restart: { target: n1 } }
  - { after: 100ms }
liveness: { within: 5s, overtime: 0s }
