# After a power loss, a leader resumes its old term without an election. It reuses the log IDs of
# entries that its followers synced but it lost.
format: 1
name: leader-restore
about: A leader loses power with unsynced entries, and restarts before an election begins.
bugs: [leader-restore]
cluster: { nodes: 3, disk: { sync: 5ms..60ms } }
workloads:
  - kv: { clients: 5, keys: 4, think: 5ms..20ms }
duration: 12s
faults:
  - every: 800ms..2s
    disk: { torn-write: { target: leader, restart_after: 20ms..200ms } }
liveness: { within: 15s }
expect: { violation: raft, within_seeds: 100 }
