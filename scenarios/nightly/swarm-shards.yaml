# The data is spread over several Raft groups. Shards move every second or two, and faults are aimed
# at each step of a move.
format: 1
name: swarm-shards
about: A swarm of faults on 3 or 5 nodes, while shards move between Raft groups.
cluster: { nodes: [3, 5], shards: 2, snapshot_every: 200 }
workloads:
  - shard: { clients: 5, tags: 4, keys: 2, think: 5ms..40ms, requests: all }
duration: 8s
faults:
  - every: 500ms..2s
    move-shard: {}
swarm:
  pick: 1..4
  extra_families: [http2]
  aimed: { every: 700ms..2s }
  short_runs: { share: 80%, duration: 3s..5s }
  fault_free: 30%
  vary: [timeouts, elections, latency, client-timeout, sticky, snapshots]
  conditions: [quorum-fault]
quorum_writes: { within: 8s }
liveness: { within: 20s }
sometimes: [shard-moved, leader-changed, node-restarted, request-repeated, lease-expired, watch-resumed]
