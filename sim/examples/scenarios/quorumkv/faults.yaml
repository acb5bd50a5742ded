format: 1
name: quorumkv-faults
about: Partitions, power losses, pauses, clock faults, and slow or failing disks together.
cluster: { nodes: [3, 5] }
workloads:
  - mixed: { clients: 4, think: 10ms }
duration: 15s
faults:
  - every: 2s..5s
    partition: { isolate: one, for: 1s..2s }
  - every: 4s..9s
    partition: { shape: random-halves, links: all, for: 500ms..2s }
  - every: 2s..6s
    kill: { target: minority, power_loss: true, restart_after: 200ms..1s }
  - every: 5s..15s
    kill: { target: all, power_loss: true, restart_after: 200ms..1s }
  - every: 3s..8s
    pause: { target: one, for: 300ms..1500ms }
  - every: 3s..8s
    clock: { drift: { target: one, rate: -10%..10%, for: 2s } }
  - every: 5s..15s
    clock: { leap: { target: one, by: 500ms..3s } }
  - every: 4s..10s
    disk: { slow: { target: one, latency: 20ms..80ms, for: 2s } }
  - every: 6s..15s
    disk: { io-error: { target: one, operations: [write, sync], for: 500ms..2s, restart_after: 500ms } }
liveness: { within: 15s }
sometimes: [node-restarted, write-during-partition, outcome-unknown]
