format: 1
name: proof-15
about: An isolated primary's wall clock steps back.
clients: { sticky: each, timeout: 80ms, retries: 0 }
workloads:
  - set: { clients: 3, keys: 1, think: 40ms, mix: { add: 1, read: 1 } }
duration: 3s
faults:
  - at: 1s
    partition: { isolate: leader, for: 2s }
  - at: 1100ms
    clock: { jump: { target: leader, by: -5s } }
