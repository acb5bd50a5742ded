# After one failed snapshot transfer, the leader never sends that follower another snapshot.
format: 1
name: snapshot-never-again
about: Followers fall far enough behind to need a snapshot, and are killed while installing it.
cluster: { nodes: 3, shards: 2, snapshot_every: 20 }
workloads:
  - shard: { clients: 10, tags: 4, keys: 2, think: 5ms..20ms }
duration: 12s
faults:
  - every: 3s..4s
    partition: { isolate: one-follower, links: all, for: 2s }
  - at: 1s
    failpoint: { point: during-snapshot-install, target: all, action: kill, for: 11s, times: 2, restart_after: 300ms }
liveness: { within: 20s }
bugs: [snapshot-never-again]
expect: { violation: liveness, within_seeds: 100 }
