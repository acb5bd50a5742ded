format: 1
name: restart-after-conflict
about: A deposed leader's entries are replaced, and it later restarts and leads again.
cluster: { nodes: 3 }
clients: { sticky: each, timeout: 3s }
workloads:
  - set: { clients: 12, keys: 1, think: 400ms }
duration: 5s
faults:
  - at: 1s
    partition: { isolate: leader, for: 1200ms }
  - every: 800ms
    within: 2200ms..5s
    restart: { target: all }
