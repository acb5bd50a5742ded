format: 1
name: table-read-error-ignored
about: Reads fail while a compaction merges tables that are not cached.
cluster: { nodes: 1 }
workloads:
  - set: { clients: 1, think: 1ms, value_size: 1KiB, mix: { add: 1 } }
duration: 1s
liveness: { within: 3s, overtime: 0s }
faults:
  - when: { event: after-rename, path: "db/manifest/*.manifest", count: 4 }
    disk: { io-error: { target: n1, operations: [read], rate: 50%, for: 50ms } }
