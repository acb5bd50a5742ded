format: 1
name: proof-06
about: The view service restarts while the primary is isolated.
clients: { sticky: each, timeout: 80ms, retries: 0 }
workloads:
  - set: { clients: 3, keys: 1, think: 40ms, mix: { add: 1, read: 1 } }
duration: 2500ms
faults:
  - at: 1s
    partition: { isolate: leader, for: 1500ms }
  - at: 1s
    restart: { target: n1 }
