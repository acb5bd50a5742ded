format: 1
name: power-loss-when-empty
about: Power fails repeatedly while consumers wait for jobs.
clients: { timeout: 120ms }
cluster: { disk: { sync: 40ms } }
workloads:
  - queue: { clients: 3, keys: 1, think: 5ms, mix: { enqueue: 1, dequeue: 5 } }
duration: 4s
faults:
  - every: 300ms..500ms
    disk: { lose-unsynced: { target: all, restart_after: 10ms } }
