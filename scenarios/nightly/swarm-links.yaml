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
duration: 27s
faults:
  - { between: 7s..9s, partition: { cut: [[leader, { leader_of: { key: "{line}" } }]], for: 20s } }
  - { between: 7s..9s, partition: { cut: [[one, one-follower]], direction: from, for: 20s } }
  - { when: lock-acquired, within: 9s..12s, kill: { target: subject } }
swarm:
  # Most other faults would restart the period of `quorum_writes`.
  pick: 1
  kinds: [move-shard]
  vary: [elections, latency, shards]
quorum_writes: { within: 8s }
liveness: { within: 20s }
sometimes: [shard-moved, lock-acquired]
