# The cached responses of sessions do not move with their shard, so retries are applied again.
format: 1
name: shard-sessions-stay
about: Connections are reset while shards move, so clients retry in a shard's new group.
cluster: { nodes: 3, shards: 2 }
workloads:
  - shard: { clients: 10, tags: 4, keys: 2, think: 5ms..20ms }
duration: 12s
faults:
  - every: 500ms..1500ms
    move-shard: {}
  - every: 1s..2s
    reset-connections: { target: all }
liveness: { within: 20s }
bugs: [shard-sessions-stay]
expect: { violation: sessions, within_seeds: 100 }
