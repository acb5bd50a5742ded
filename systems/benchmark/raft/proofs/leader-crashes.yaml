format: 1
name: leader-crashes
about: The leader crashes while writes are forwarded.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 6, keys: 2, think: 5ms }
duration: 2s
faults:
  - at: 1s
    kill: { target: leader, restart_after: 500ms }
