format: 1
name: compaction-error-ignored
about: The write of a compaction's output fails.
cluster: { nodes: 1 }
workloads:
  - set: { clients: 4, keys: 2, think: 0s..2ms, mix: { add: 1 } }
steps:
  - { when: { event: after-create, path: "db/*.sst", count: 2 }, load: { idle: { for: 2s } } }
  - { when: { event: after-create, path: "db/*.sst" }, disk: { io-error: { target: n1, operations: [write], once: true, for: 100ms } } }
  - { after: 300ms }
liveness: { within: 5s, overtime: 0s }
