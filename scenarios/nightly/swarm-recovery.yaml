# Many clients write while leaders are cut off, so former leaders return with long uncommitted logs
# and need a snapshot. Faults are aimed at the steps of that recovery.
format: 1
name: swarm-recovery
about: Crashes and disk errors while former leaders truncate their logs and install snapshots.
cluster: { nodes: [3, 5], snapshot_every: 10, disk: { sync: 1ms..10ms } }
workloads:
  - kv: { clients: 16, keys: 40, think: 1ms..300ms, mix: { put: 8, get: 1 }, value_size: 0B..8KiB }
duration: 8s
faults:
  - every: 1s..2s
    partition: { isolate: leader, for: 700ms..1500ms }
swarm:
  kinds: [kill, failpoint, disk-io-error, disk-torn-write, bandwidth]
  aimed:
    every: 2s..4s
    events: [log-truncated, snapshot-installed, node-restarted, failpoint-hit]
    failpoints: [before-vote, during-snapshot-write, during-snapshot-install]
  short_runs: { share: 80%, duration: 3s..5s }
  fault_free: 60%
  vary: [elections, client-timeout]
liveness: { within: 20s }
sometimes: [log-truncated, snapshot-installed, node-restarted, failpoint-hit]
