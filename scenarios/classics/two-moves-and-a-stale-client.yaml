# yaml-language-server: $schema=../schema.json
# Two shards move back and forth while some clients use a partitioned node. A shard's old group must
# reject their requests, and the new group must apply each exactly once (MIT 6.5840, lab 5: "clients
# may retry a request in another group").
format: 1
name: two-moves-and-a-stale-client
about: Two shards repeatedly move at the same time while some clients use a lagging node.
cluster: { nodes: 3, shards: 2 }
workloads:
  - shard: { clients: 10, tags: 2, keys: 2, think: 5ms..20ms }
duration: 14s
faults:
  - every: 900ms
    move-shard: { key: "{t1}" }
  - every: 900ms
    move-shard: { key: "{t2}" }
  - every: 2s..3s
    partition: { isolate: one-follower, for: 800ms }
liveness: { within: 15s }
sometimes: [shard-moved, request-repeated]
sensitivity: { with: { bugs: [shard-handoff-loses] }, violation: linearizable, within_seeds: 20 }
