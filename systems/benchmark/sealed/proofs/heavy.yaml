format: 1
name: heavy
about: The correct service survives many overlapping faults.
cluster: { disk: { sync: 1ms..6ms } }
clients: { retries: 2 }
workloads:
  - register: { clients: 2, keys: 2, think: 100ms, mix: { read: 2, write: 1, cas: 1 } }
  - set: { clients: 2, keys: 2, think: 80ms }
  - counter: { clients: 1, keys: 1, think: 100ms }
duration: 12s
faults:
  - every: 4s..7s
    partition: { isolate: leader, for: 500ms..2s }
  - every: 2s..4s
    kill: { target: one, power_loss: true, restart_after: 10ms..1s }
  - between: 3s..12s
    disk: { torn-write: { target: all, restart_after: 50ms } }
  - every: 300ms..1s
    reset-connections: { target: one }
  - every: 4s..7s
    pause: { target: one, for: 200ms..1500ms }
  - every: 4s..7s
    reorder: { target: one, by: 0s..600ms, for: 1s }
  - every: 2s..5s
    clock: { jump: { target: one, by: -30s..30s } }
  - every: 3s..5s
    clock: { drift: { target: one, rate: -10%..10%, for: 3s } }
  - between: 1s..11s
    disk: { io-error: { target: one, operations: [write, sync], rate: 20%, for: 500ms } }
  - when: { event: adding, count: 3, after: 15ms }
    kill: { target: subject, power_loss: true, restart_after: 1500ms }
