format: 1
name: failed-commit-blocks-queue
about: One write to the log fails.
cluster: { nodes: 1 }
workloads:
  - register: { clients: 2, think: 5ms }
duration: 300ms
liveness: { within: 3s, overtime: 0s }
faults:
  - { at: 100ms, disk: { io-error: { target: n1, operations: [write], once: true, for: 50ms } } }
