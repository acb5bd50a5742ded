format: 1
name: shop-faults
system: generic
about: A customer places orders while nodes are killed, paused and cut off, and lose power.
workloads:
  - commands: { clients: 1, think: 500ms..1s }
duration: 3s
faults:
  - { between: 1200ms..1500ms, kill: { target: worker, restart_after: 100ms } }
  - { at: 1600ms, pause: { target: one, for: 300ms } }
  - { at: 2s, partition: { isolate: one, for: 500ms } }
  - { at: 2700ms, kill: { target: one, power_loss: true } }
