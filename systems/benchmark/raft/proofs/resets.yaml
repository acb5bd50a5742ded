format: 1
name: resets
about: Connections between nodes are reset while writes are forwarded.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 4, keys: 2, think: 30ms }
duration: 2s
faults:
  - every: 300ms
    reset-connections: { target: all }
