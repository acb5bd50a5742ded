format: 1
name: mix
about: All kinds of partitions, kills, power losses, restarts and pauses, on 3 or 5 nodes.
cluster: { nodes: [3, 5], snapshot_every: 300 }
workloads:
  - register: { clients: 5, keys: 6, think: 10ms }
duration: 30s
faults:
  - every: 4s..12s
    partition: { isolate: leader, for: 500ms..4s }
  - every: 5s..15s
    partition: { shape: random-halves, for: 500ms..4s }
  - every: 6s..20s
    partition: { isolate: one, direction: to, for: 500ms..4s }
  - every: 6s..20s
    partition: { isolate: leader, direction: from, for: 500ms..4s }
  - every: 8s..25s
    partition: { groups: [[n1, n2], [n2, n3]], for: 500ms..4s }
  - every: 8s..25s
    partition: { isolate: leader, links: clients, for: 500ms..3s }
  - every: 8s..25s
    partition: { shape: halves, links: all, for: 500ms..3s }
  - every: 4s..12s
    kill: { target: one, restart_after: 0s..3s }
  - every: 5s..15s
    kill: { target: minority, power_loss: true, restart_after: 100ms..3s }
  - every: 10s..30s
    kill: { target: leader, power_loss: true, restart_after: 100ms..2s }
  - every: 12s..30s
    kill: { target: all, power_loss: true, restart_after: 100ms..2s }
  - every: 6s..20s
    restart: { target: one }
  - every: 5s..15s
    pause: { target: one, for: 100ms..3s }
  - every: 6s..20s
    pause: { target: leader, for: 100ms..3s }
liveness: { within: 20s }
sometimes:
  - leader-changed
  - election-started
  - node-restarted
  - snapshot-built
  - snapshot-installed
  - log-truncated
  - log-purged
  - write-during-partition
  - outcome-unknown
