format: 1
name: torn-append
about: Power fails repeatedly during appends.
clients: { timeout: 120ms }
workloads:
  - queue: { clients: 5, keys: 32, think: 1ms, mix: { enqueue: 3, dequeue: 2 } }
duration: 1s
faults:
  - every: 150ms
    disk: { torn-write: { target: all, restart_after: 10ms } }
