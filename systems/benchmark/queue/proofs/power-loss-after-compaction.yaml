format: 1
name: power-loss-after-compaction
about: Power fails after a compaction and the next rotation.
clients: { timeout: 120ms }
workloads:
  - queue: { clients: 5, keys: 32, think: 1ms, mix: { enqueue: 3, dequeue: 2 } }
duration: 3s
faults:
  - when: { event: compacting, after: 1s }
    disk: { lose-unsynced: { target: all, restart_after: 10ms } }
