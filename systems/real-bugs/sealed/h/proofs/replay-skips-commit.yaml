format: 1
name: replay-skips-commit
about: The server is killed during a flush, and again after its recovery has repeated that flush.
cluster: { nodes: 1 }
workloads:
  - set: { clients: 4, keys: 2, think: 0s..2ms, mix: { add: 1 } }
steps:
  - { when: { event: after-create, path: "db/*.sst" }, restart: { target: n1 } }
  - { load: { idle: { for: 500ms } } }
  - { after: 200ms, restart: { target: n1 } }
  - { after: 100ms }
liveness: { within: 5s, overtime: 0s }
