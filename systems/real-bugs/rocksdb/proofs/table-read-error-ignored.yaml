format: 1
name: table-read-error-ignored
about: Reads fail now and then while the cache is cold and a level has several files.
cluster: { nodes: 1 }
workloads:
  - set: { clients: 3, think: 10ms, value_size: 4KiB }
liveness: { within: 10s }
duration: 1500ms
faults:
  - { at: 1s, kill: { target: n1, restart_after: 100ms } }
  - when: { event: node-ready }
    within: 1s..1400ms
    disk: { io-error: { target: n1, operations: [read], rate: 30%, for: 500ms } }
