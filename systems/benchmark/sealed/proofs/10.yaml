format: 1
name: proof-10
about: Clients read from an isolated primary.
clients: { sticky: each, timeout: 80ms, retries: 0 }
workloads:
  - set: { clients: 3, keys: 1, think: 40ms, mix: { add: 1, read: 1 } }
duration: 3s
faults:
  - at: 1s
    partition: { isolate: leader, for: 2s }
