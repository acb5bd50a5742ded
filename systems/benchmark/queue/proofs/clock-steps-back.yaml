format: 1
name: clock-steps-back
about: The wall clock steps back.
workloads:
  - queue: { clients: 5, keys: 32, think: 1ms, mix: { enqueue: 3, dequeue: 2 } }
duration: 500ms
faults:
  - at: 200ms
    clock: { jump: { target: all, by: -1h } }
