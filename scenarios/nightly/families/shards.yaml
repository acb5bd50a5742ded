# Data is spread over several Raft groups, and shards move every few seconds under every kind of
# fault.
format: 1
name: families-shards
about: Shards move under faults while clients read, write, watch and attach keys to leases.
cluster: { nodes: [3, 5], shards: 3, snapshot_every: 200 }
workloads:
  - shard: { clients: 10, tags: 6, keys: 3, think: 10ms..60ms }
duration: 15s
faults:
  - every: 1s..4s
    move-shard: {}
swarm: { pick: 1..4, vary: [shards, latency] }
liveness: { within: 20s }
sometimes: [shard-moving, shard-moved, leader-changed, node-restarted, request-repeated, lease-expired, watch-resumed]
