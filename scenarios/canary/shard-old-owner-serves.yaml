# A Raft group keeps serving reads for a shard that has moved to another group.
format: 1
name: shard-old-owner-serves
about: A partitioned node misses shard moves and sends reads to a shard's old group.
cluster: { nodes: 3, shards: 2 }
workloads:
  - shard: { clients: 10, tags: 4, keys: 2, think: 5ms..20ms }
duration: 12s
faults:
  - every: 500ms..1500ms
    move-shard: {}
  - every: 2s..4s
    partition: { isolate: one, for: 500ms..1500ms }
liveness: { within: 20s }
bugs: [shard-old-owner-serves]
expect: { violation: linearizable, within_seeds: 100 }
