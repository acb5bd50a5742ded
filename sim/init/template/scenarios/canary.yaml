format: 1
name: canary
about: A canary. The service acknowledges writes before they are durable, and the harness must detect it.
cluster: { nodes: 3 }
workloads:
  - mixed: { clients: 3, think: 20ms }
duration: 10s
faults:
  - { every: 1s..2s, kill: { target: n1, power_loss: true, restart_after: 100ms } }
bugs: [no-sync]
expect: { violation: linearizable, within_seeds: 20 }
