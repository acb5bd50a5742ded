format: 1
name: fault-free
about: A short run without faults, with enough load for snapshots.
cluster: { nodes: 3 }
workloads:
  - register: { clients: 3, think: 40ms }
  - set: { clients: 2, think: 40ms }
duration: 4s
liveness: { within: 5s, overtime: 0s }
