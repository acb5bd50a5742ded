format: 1
name: restarts
about: Power losses, kills and graceful stops under load, without disk errors. A correct storage engine passes.
cluster: { nodes: 1 }
workloads:
  - register: { clients: 3, think: 0s..4ms, value_size: 2000, mix: { read: 2, write: 2, delete: 1 } }
  - set: { clients: 3, think: 0s..4ms, value_size: 100, rotate_after: 50 }
duration: 4s
faults:
  - { every: 1s..2s, kill: { target: n1, power_loss: true, restart_after: 1ms } }
  - { every: 1s..3s, stop: { target: n1, grace: 200ms, restart_after: 1ms } }
  - { every: 1s..3s, disk: { slow: { target: n1, latency: 1ms..50ms, for: 300ms } } }
  - { when: { event: after-create, path: "**/*.sst", count: 3 }, repeat: 2, restart: { target: n1 } }
liveness: { within: 10s }
