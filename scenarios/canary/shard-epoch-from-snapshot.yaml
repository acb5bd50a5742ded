# Installing a snapshot replaces the epochs of moved shards with the snapshot's index, so the node
# routes by wrong epochs.
format: 1
name: shard-epoch-from-snapshot
about: Members are partitioned while shards move, and catch up from snapshots.
cluster: { nodes: 3, shards: 2, snapshot_every: 20 }
workloads:
  - shard: { clients: 10, tags: 4, keys: 2, think: 5ms..20ms }
duration: 12s
faults:
  - every: 500ms..1500ms
    move-shard: {}
  - every: 3s..4s
    partition: { isolate: one, links: all, for: 2s }
liveness: { within: 20s }
bugs: [shard-epoch-from-snapshot]
expect: { violation: replicas-equal, within_seeds: 100 }
