# Routine operations: rolling restarts, leadership transfers, compactions and snapshots. One node
# also crashes in a loop.
format: 1
name: operations
about: Twenty seconds of routine cluster operations.
cluster: { nodes: 3, snapshot_every: 200 }
workloads:
  - kv: { clients: 4, keys: 4, think: 10ms }
duration: 20s
faults:
  - { at: 2s, rolling-restart: { order: leader-last, down: 200ms, gap: 800ms } }
  - { at: 7s, rolling-restart: { order: random, down: 0s, gap: 300ms, power_loss: true } }
  - { at: 10s, crash-loop: { target: one-follower, up: 300ms, down: 50ms, for: 3s } }
  - every: 2s..4s
    transfer-leader: {}
  - every: 1s..3s
    compact: { keep: 50 }
  - every: 2s..5s
    snapshot: { target: one }
liveness: { within: 10s }
available: { max_gap: 6s }
sometimes: [leader-changed, node-restarted, snapshot-built, log-purged]
