format: 1
name: full-disk
about: The disk fills up in the middle of a record, and the process later restarts.
workloads:
  - queue: { clients: 5, keys: 32, think: 1ms, mix: { enqueue: 3, dequeue: 2 } }
duration: 2s
faults:
  - at: 0s
    disk: { full: { target: all, free_space: 4KiB, for: 1200ms } }
  - at: 1600ms
    restart: { target: all }
