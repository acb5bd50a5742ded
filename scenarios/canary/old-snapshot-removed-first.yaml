# The previous snapshot is deleted before the new one gets its final name, so a crash in between
# leaves a purged log and no snapshot.
format: 1
name: old-snapshot-removed-first
about: A node is killed while it writes a snapshot.
bugs: [old-snapshot-removed-first]
cluster: { nodes: 3, snapshot_every: 30 }
workloads:
  - kv: { clients: 3, keys: 4, think: 10ms }
duration: 4s
faults:
  - at: 2s
    failpoint: { point: during-snapshot-write, target: one, action: kill, for: 1500ms, restart_after: 200ms }
liveness: { within: 5s }
expect: { violation: no-panic, within_seeds: 100 }
