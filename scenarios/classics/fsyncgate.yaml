# yaml-language-server: $schema=../schema.json
# PostgreSQL, 2018, and Rebello et al., "Can Applications Recover from fsync Failures?", ATC 2020:
# after a failed fsync, Linux marks the pages as clean. A retry then succeeds without writing them,
# and a power loss loses the data.
format: 1
name: fsyncgate
about: Syncs fail briefly, the affected nodes exit and restart, and then all nodes lose power.
cluster: { nodes: 3, disk: { sync: 10ms..40ms } }
workloads:
  - kv: { clients: 5, keys: 4, think: 5ms }
duration: 10s
faults:
  - every: 2s..3s
    disk: { io-error: { target: one, operations: [sync], for: 300ms, restart_after: 200ms } }
  - every: 3s..4s
    disk: { lose-unsynced: { target: all, restart_after: 200ms } }
liveness: { within: 10s }
sometimes: [node-refused, node-restarted]
sensitivity: { with: { bugs: [ack-before-sync] }, violation: raft, within_seeds: 20 }
