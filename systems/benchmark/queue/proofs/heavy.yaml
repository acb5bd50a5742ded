format: 1
name: heavy
about: The correct service survives many overlapping faults.
clients: { timeout: 120ms }
cluster: { disk: { sync: 1ms..6ms } }
workloads:
  - queue: { clients: 4, keys: 8, think: 2ms }
duration: 8s
faults:
  - every: 1s..2s
    kill: { target: all, power_loss: true, restart_after: 10ms..50ms }
  - every: 2s..4s
    restart: { target: all }
  - every: 2s..4s
    disk: { torn-write: { target: all, restart_after: 20ms } }
  - every: 1s..3s
    reset-connections: { target: all, links: all }
  - every: 1s..3s
    clock: { jump: { target: all, by: -30s..30s } }
  - between: 1s..7s
    disk: { io-error: { target: all, operations: [write, sync], rate: 10%, for: 200ms } }
  - between: 1s..7s
    disk: { full: { target: all, for: 700ms } }
  - when: { event: compacting, after: 4ms }
    kill: { target: all, power_loss: true, restart_after: 10ms }
  - when: { event: repairing, count: 2, after: 3ms }
    repeat: 3
    kill: { target: all, power_loss: true, restart_after: 10ms }
