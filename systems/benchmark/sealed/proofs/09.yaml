format: 1
name: proof-09
about: An isolated primary returns after a failover.
clients: { sticky: each, retries: 0 }
workloads:
  - set: { clients: 3, keys: 1, think: 150ms }
duration: 4s
faults:
  - at: 1s
    partition: { isolate: leader, for: 2s }
