format: 1
name: failed-manifest-write-stops-compaction
about: The write of a compaction's record to the manifest fails once.
cluster: { nodes: 1 }
workloads:
  - set: { clients: 4, keys: 2, think: 0s..2ms, mix: { add: 1 }, value_size: 900, rotate_after: 20 }
steps:
  - { when: { event: after-remove, path: "db/*.sst" } }
  - { after: 50ms, load: { idle: { for: 300ms } } }
  - { after: 30ms }
  - { when: { event: before-write, path: db/MANIFEST }, disk: { io-error: { target: n1, operations: [write], once: true, for: 10ms } } }
  - { after: 2s }
liveness: { within: 5s, overtime: 0s }
