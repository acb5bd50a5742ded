format: 1
name: power-loss
about: Power fails repeatedly with a slow disk.
clients: { timeout: 120ms }
cluster: { disk: { sync: 10ms } }
workloads:
  - queue: { clients: 3, keys: 8, think: 5ms, mix: { enqueue: 2, dequeue: 1 } }
duration: 1s
faults:
  - every: 200ms
    disk: { lose-unsynced: { target: all, restart_after: 10ms } }
