format: 1
name: mongodb-faults
about: One primary is cut off, the next steps down, and the third loses power.
system: generic
cluster: { nodes: 3 }
workloads:
  - set: { clients: 2, think: 200ms }
duration: 9s
faults:
  - { at: 1s, partition: { isolate: leader, for: 3s } }
  - { at: 5s, action: { name: step-down } }
  - { at: 7s, kill: { target: leader, power_loss: true, restart_after: 1s } }
sometimes: [leader-changed, node-restarted]
