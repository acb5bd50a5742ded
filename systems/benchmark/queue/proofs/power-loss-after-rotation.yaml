format: 1
name: power-loss-after-rotation
about: Power fails soon after a new segment is opened.
clients: { timeout: 120ms }
workloads:
  - queue: { clients: 5, keys: 32, think: 1ms, mix: { enqueue: 3, dequeue: 2 } }
duration: 1500ms
faults:
  - when: { event: opening, count: 2, after: 50ms }
    disk: { lose-unsynced: { target: all, restart_after: 10ms } }
