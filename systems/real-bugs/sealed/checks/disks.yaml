format: 1
name: disks
about: Power losses, kills, disk errors and partitions overlap. A correct replicated system passes.
cluster: { nodes: 3 }
workloads:
  - register: { clients: 3, think: 40ms }
  - set: { clients: 2, think: 40ms }
duration: 10s
faults:
  - { every: 1s..3s, kill: { target: one, power_loss: true, restart_after: 10ms..2s } }
  - { every: 2s..4s, kill: { target: leader, restart_after: 10ms..500ms } }
  - { between: 3s..9s, disk: { torn-write: { target: all, restart_after: 100ms } } }
  - { every: 2s..5s, disk: { io-error: { target: one, operations: [write, sync], rate: 20%, for: 300ms, restart_after: 100ms } } }
  - { every: 2s..4s, disk: { slow: { target: one, latency: 10ms..300ms, for: 1s } } }
  - { every: 2s..4s, partition: { isolate: leader, for: 300ms..2s } }
  - { when: { event: after-rename, count: 3 }, repeat: 3, kill: { target: subject, power_loss: true, restart_after: 50ms } }
liveness: { within: 10s }
