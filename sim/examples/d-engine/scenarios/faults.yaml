format: 1
name: d-engine-faults
about: Partitions, kills, pauses, clock drift and slow disks together, without power loss.
cluster: { nodes: [3, 5] }
workloads:
  - mixed: { clients: 4, think: 10ms }
duration: 15s
faults:
  - every: 2s..5s
    partition: { isolate: leader, for: 1s..2s }
  - every: 4s..9s
    partition: { shape: random-halves, links: all, for: 500ms..2s }
  - every: 2s..6s
    kill: { target: minority, restart_after: 200ms..1s }
  - every: 5s..15s
    kill: { target: all, restart_after: 200ms..1s }
  - every: 3s..8s
    pause: { target: one, for: 300ms..1500ms }
  - every: 3s..8s
    clock: { drift: { target: one, rate: -10%..10%, for: 2s } }
  - every: 4s..10s
    disk: { slow: { target: one, latency: 20ms..80ms, for: 2s } }
liveness: { within: 15s }
sometimes: [leader-changed, node-restarted, write-during-partition]
