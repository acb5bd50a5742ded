format: 1
name: proof-13
about: The primary can send to other nodes, but receives nothing from them.
clients: { retries: 0 }
workloads:
  - set: { clients: 3, keys: 1, think: 150ms }
duration: 3s
faults:
  - at: 1s
    partition: { isolate: leader, direction: to, for: 2s }
