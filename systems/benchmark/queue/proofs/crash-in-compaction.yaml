format: 1
name: crash-in-compaction
about: The process is killed during a compaction.
clients: { timeout: 120ms }
workloads:
  - queue: { clients: 5, keys: 32, think: 1ms, mix: { enqueue: 3, dequeue: 2 } }
duration: 3s
faults:
  - when: { event: compacting, after: 1ms }
    restart: { target: all }
