format: 1
name: failed-checkpoint
about: Fills SQLite's log, fails the sync of the checkpoint that follows, and cuts the power after the log has been reused.
cluster: { nodes: 1 }
workloads: [register: { clients: 1, keys: 200, think: 1ms, value_size: 64KiB, mix: { write: 1 } }]
duration: 4s
faults:
  - when: { event: before-sync, path: store.db }
    disk: { io-error: { target: subject, operations: [sync], once: true, for: 1s } }
  - at: 3900ms
    kill: { target: all, power_loss: true, restart_after: 50ms }
