format: 1
name: failed-write
about: A write fails while other transactions wait to begin.
cluster: { nodes: 1 }
workloads:
  - register: { clients: 3, think: 0s..1ms, mix: { write: 1 } }
duration: 200ms
liveness: { within: 3s, overtime: 0s }
faults:
  - { at: 100ms, disk: { io-error: { target: n1, operations: [write], once: true, for: 50ms } } }
