format: 1
name: heavy
about: The correct service survives many overlapping faults.
cluster: { nodes: [3, 5], disk: { sync: 1ms..6ms } }
workloads:
  - register: { clients: 3, keys: 3, think: 40ms, mix: { read: 2, write: 1, cas: 1 } }
  - set: { clients: 4, keys: 4, think: 20ms }
duration: 12s
faults:
  - every: 3s..6s
    partition: { isolate: leader, for: 400ms..1500ms }
  - every: 2s..4s
    kill: { target: one, power_loss: true, restart_after: 10ms..1s }
  - between: 3s..12s
    disk: { torn-write: { target: all, restart_after: 50ms } }
  - every: 300ms..1s
    reset-connections: { target: one }
  - every: 3s..7s
    pause: { target: one, for: 200ms..1s }
  - every: 3s..7s
    reorder: { target: one, by: 0s..500ms, for: 1s }
  - every: 2s..5s
    clock: { jump: { target: one, by: -30s..30s } }
  - between: 1s..11s
    disk: { io-error: { target: one, operations: [write, sync], rate: 20%, for: 500ms } }
  - between: 1s..11s
    disk: { full: { target: one, for: 1s } }
  - when: { event: building, after: 6ms }
    kill: { target: subject, power_loss: true, restart_after: 100ms }
  - when: { event: installing, after: 8ms }
    kill: { target: subject, power_loss: true, restart_after: 100ms }
