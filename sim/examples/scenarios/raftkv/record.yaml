format: 1
name: raftkv-record
about: No faults; the same clients ask nodes that really run, too.
cluster: { nodes: 3 }
workloads:
  - mixed: { clients: 4, think: 10ms }
duration: 10s
