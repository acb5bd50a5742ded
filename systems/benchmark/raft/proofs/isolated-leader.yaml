format: 1
name: isolated-leader
about: Clients read from an isolated leader.
cluster: { nodes: 3 }
clients: { sticky: each, timeout: 300ms }
workloads:
  - register: { clients: 3, keys: 1, think: 50ms }
duration: 3s
faults:
  - at: 1s
    partition: { isolate: leader, for: 2s }
