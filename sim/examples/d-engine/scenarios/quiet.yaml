format: 1
name: d-engine-quiet
about: No faults.
cluster: { nodes: 3 }
workloads:
  - mixed: { clients: 4, think: 10ms }
duration: 10s
