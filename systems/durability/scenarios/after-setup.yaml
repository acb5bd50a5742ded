format: 1
name: durability-after-setup
about: A single node takes several seconds to create its database, and then loses power three times.
system: generic
cluster: { nodes: 1 }
workloads:
  - set: { clients: 2, think: 5ms..30ms }
duration: 9s
faults:
  - when: { event: node-ready, after: 1500ms }
    repeat: 3
    kill: { target: all, power_loss: true, restart_after: 20ms..100ms }
sometimes: [node-restarted]
