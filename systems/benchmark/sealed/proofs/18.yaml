format: 1
name: proof-18
about: The view service's wall clock steps forward while the primary is isolated.
clients: { sticky: each, timeout: 80ms, retries: 0 }
workloads:
  - set: { clients: 3, keys: 1, think: 40ms, mix: { add: 1, read: 1 } }
duration: 2s
faults:
  - at: 1s
    partition: { isolate: leader, for: 1s }
  - at: 1020ms
    clock: { jump: { target: n1, by: 5s } }
