format: 1
name: contention
about: Clients compete for one key.
cluster: { nodes: 3 }
workloads:
  - register: { clients: 5, keys: 1, think: 5ms, mix: { read: 2, write: 1, cas: 3 } }
duration: 2s
