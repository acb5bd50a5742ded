# Every Raft group keeps a leader and a quorum, but the leaders may not reach each other. The faults
# begin once the groups have spread over the nodes.
format: 1
name: swarm-links
about: Links stay cut for long, while shards move and a client of a lock dies. Every service must make progress.
cluster: { nodes: [3, 5], shards: 2 }
workloads:
  - shard: { clients: 4, tags: 3, keys: 2, think: 100ms..400ms }
  - watch: { clients: 2, prefix: "{t1}kv/" }
  - lock: { clients: 3, ttl: 1, think: 100ms..300ms }
  - election: { clients: 2, ttl: 1, think: 100ms..300ms }
duration: 24s
faults:
  - { at: 4s..5s, partition: { cut: [[leader, one-follower]], for: 20s } }
  - { at: 4s..6s, partition: { cut: [[leader, one-follower]], direction: from, for: 100ms..20s } }
  - { when: lock-acquired, within: 5s..8s, kill: { target: subject } }
  - { every: 2s..4s, move-shard: {} }
swarm:
  # Most other faults would restart the period of `quorum_writes`.
  pick: 1
  kinds: [load-spike]
  vary: [elections, latency, shards]
quorum_writes: { within: 8s }
liveness: { within: 20s }
sometimes: [shard-moved, lock-acquired]
