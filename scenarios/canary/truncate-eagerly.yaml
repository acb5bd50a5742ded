# The log is truncated before the snapshot that replaces it is durable, so a power loss in between
# loses acknowledged entries.
format: 1
name: truncate-eagerly
about: A partitioned leader is later sent a snapshot, and loses power before installing it.
bugs: [truncate-eagerly]
cluster: { nodes: 3, snapshot_every: 10, network: { latency: 1ms..8ms } }
workloads:
  - kv: { clients: 30, keys: 4, think: 1ms..300ms, mix: { put: 1 } }
duration: 20s
faults:
  - every: 2s..3s
    partition: { isolate: leader, for: 800ms..1600ms }
  - every: 1500ms..2s
    failpoint: { point: during-snapshot-install, target: all, action: power-loss, for: 1500ms, restart_after: 300ms }
liveness: { within: 15s }
expect: { violation: raft, within_seeds: 100 }
