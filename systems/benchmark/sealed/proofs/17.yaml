format: 1
name: proof-17
about: An isolated primary's clock is slow, and the view service's is fast.
clients: { sticky: each, timeout: 80ms, retries: 0 }
cluster: { network: { latency: 1ms } }
workloads:
  - set: { clients: 3, keys: 1, think: 40ms, mix: { add: 1, read: 1 } }
duration: 2500ms
faults:
  - at: 700ms
    clock: { drift: { target: leader, rate: -10%, for: 1800ms } }
  - at: 700ms
    clock: { drift: { target: n1, rate: 10%, for: 1800ms } }
  - at: 600ms
    pause: { target: { role: replica, nodes: 2 }, for: 100ms..200ms }
  - at: 1s
    partition: { isolate: leader, for: 1500ms }
