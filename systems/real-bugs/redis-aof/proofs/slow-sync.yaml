format: 1
name: slow-sync
about: The power fails during a sync that is so slow that the file's new length is already durable.
cluster: { nodes: 1 }
workloads:
  - set: { clients: 2, think: 0s..4ms, mix: { add: 1 } }
duration: 7s
liveness: { within: 3s, overtime: 0s }
faults:
  - { at: 100ms, disk: { slow: { target: n1, latency: 10s, for: 6s } } }
  - { at: 6s, kill: { target: n1, power_loss: true, restart_after: 1ms } }
