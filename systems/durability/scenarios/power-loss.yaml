format: 1
name: durability-power-loss
about: A busy single node loses power three times.
system: generic
cluster: { nodes: 1 }
clients: { timeout: 200ms }
workloads:
  - set: { clients: 2, think: 1ms..10ms }
duration: 2500ms
faults:
  - at: 500ms
    kill: &power-loss { target: all, power_loss: true, restart_after: 20ms..100ms }
  - when: { event: node-ready, after: 500ms }
    repeat: 2
    kill: *power-loss
sometimes: [node-restarted]
