# A moving shard is deleted from its old group before it is durable in the new one.
format: 1
name: shard-gc-early
about: The node that drives a shard move is killed just before the shard is installed.
cluster: { nodes: 3, shards: 2 }
workloads:
  - shard: { clients: 10, tags: 4, keys: 2, think: 5ms..20ms }
duration: 12s
faults:
  - every: 1s..2s
    move-shard: {}
  - every: 2s..4s
    failpoint: { point: before-shard-install, target: all, action: kill, for: 2s, restart_after: 500ms }
liveness: { within: 20s }
bugs: [shard-gc-early]
expect: { violation: shards, within_seeds: 100 }
