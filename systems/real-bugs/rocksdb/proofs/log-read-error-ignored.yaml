format: 1
name: log-read-error-ignored
about: Reads fail now and then during a recovery.
cluster: { nodes: 1 }
workloads:
  - set: { clients: 2, think: 20ms }
liveness: { within: 10s }
duration: 1500ms
faults:
  - { at: 500ms, kill: { target: n1, restart_after: 100ms } }
  - { at: 550ms, disk: { io-error: { target: n1, operations: [read], rate: 20%, once: true, for: 500ms } } }
