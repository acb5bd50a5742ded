format: 1
name: restart-after-clock-step
about: The process restarts after the wall clock has stepped back.
workloads:
  - queue: { clients: 5, keys: 32, think: 1ms, mix: { enqueue: 3, dequeue: 2 } }
duration: 500ms
faults:
  - at: 200ms
    clock: { jump: { target: all, by: -2s } }
  - at: 400ms
    restart: { target: all }
