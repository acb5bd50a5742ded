format: 1
name: shop-faults
about: Customers place orders while nodes are paused, killed and cut off, and then all of them lose power.
workloads:
  - commands: { clients: 2, think: 500ms..2s }
duration: 4s
faults:
  - { at: 200ms, pause: { target: one, for: 1s } }
  - { at: 1s, kill: { target: one, restart_after: 300ms } }
  - { at: 2s, partition: { isolate: one, for: 1s } }
  - { at: 3200ms, kill: { target: all, power_loss: true } }
