format: 1
name: crash-in-recovery
about: Power fails during recovery.
clients: { timeout: 120ms }
workloads:
  - queue: { clients: 5, keys: 32, think: 1ms, mix: { enqueue: 3, dequeue: 2 } }
duration: 500ms
faults:
  - at: 200ms
    restart: { target: all }
  - when: { event: repairing, after: 1ms }
    repeat: 3
    kill: { target: all, power_loss: true, restart_after: 10ms }
