format: 1
name: raftkv-record
about: No faults, so that `record` can run the same workload against real processes.
cluster: { nodes: 3 }
workloads:
  - mixed: { clients: 4, think: 10ms }
duration: 10s
