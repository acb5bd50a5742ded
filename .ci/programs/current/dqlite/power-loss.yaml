format: 1
name: power-loss
about: dqlite writes its log with kernel AIO. Acknowledged writes survive a power loss of all nodes.
duration: 6s
cluster: { nodes: 3 }
workloads:
  - register: { clients: 2, keys: 2, think: 100ms }
faults:
  - { at: 3s, kill: { target: all, power_loss: true, restart_after: 500ms } }
