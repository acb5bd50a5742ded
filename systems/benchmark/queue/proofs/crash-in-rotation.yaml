format: 1
name: crash-in-rotation
about: Power fails while a segment is created.
clients: { timeout: 120ms }
workloads:
  - queue: { clients: 5, keys: 32, think: 1ms, mix: { enqueue: 3, dequeue: 2 } }
duration: 6s
faults:
  - when: { event: opening, count: 2, after: 1ms }
    repeat: 8
    kill: { target: all, power_loss: true, restart_after: 10ms }
