# A failed log sync is retried and the retry is trusted, although the failure discarded the
# unwritten data (PostgreSQL, 2018).
format: 1
name: failed-sync-retried
about: Some syncs fail on a follower, which then loses power.
bugs: [failed-sync-retried]
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 3, keys: 4, think: 20ms..60ms }
duration: 6s
faults:
  - every: 1s
    as: victim
    disk: { io-error: { target: one-follower, operations: [sync], rate: 30%, for: 60ms, restart_after: 200ms } }
  - at: 1060ms
    disk: { lose-unsynced: { target: { as: victim }, restart_after: 200ms } }
liveness: { within: 15s }
expect: { violation: raft, within_seeds: 100 }
