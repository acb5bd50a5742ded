# A node that only appears healthy: it opens connections, but accepts none.
format: 1
name: swarm-refusals
about: The leader refuses new connections for long, and then loses the old ones. A quorum must outlast that.
cluster: { nodes: 3..5, shards: 2 }
workloads:
  - kv: { clients: 2, keys: 2, think: 200ms..400ms, mix: { put: 2, get: 1 } }
  - lock: { clients: 2, ttl: 1, think: 200ms..400ms }
duration: 17s
faults:
  - { between: 2s..4s, as: deaf, refuse: { target: leader, for: 15s } }
  - { between: 4s..4500ms, reset-connections: { target: { as: deaf }, links: all } }
swarm:
  # Most other faults would restart the period of `quorum_writes`.
  pick: 1
  kinds: [move-shard]
  vary: [elections, latency, shards]
quorum_writes: { within: 8s }
liveness: { within: 20s }
sometimes: [leader-changed]
