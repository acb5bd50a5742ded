format: 1
name: failed-sync
about: Single syncs fail, and power fails later.
clients: { timeout: 120ms }
workloads:
  - queue: { clients: 5, keys: 32, think: 1ms, mix: { enqueue: 3, dequeue: 2 } }
duration: 1s
faults:
  - every: 10ms
    within: 200ms..800ms
    disk: { io-error: { target: all, once: true, for: 9ms } }
  - at: 850ms
    disk: { lose-unsynced: { target: all, restart_after: 10ms } }
