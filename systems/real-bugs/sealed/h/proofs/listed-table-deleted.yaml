format: 1
name: listed-table-deleted
about: The sync of the manifest fails after a flush, and the server is restarted later.
cluster: { nodes: 1 }
workloads:
  - set: { clients: 4, keys: 2, think: 0s..2ms, mix: { add: 1 } }
steps:
  - { when: { event: before-sync, path: db/MANIFEST }, disk: { io-error: { target: n1, operations: [sync], once: true, for: 50ms } } }
  - { after: 100ms, restart: { target: n1 } }
  - { after: 100ms }
liveness: { within: 5s, overtime: 0s }
