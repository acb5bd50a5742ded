# The only swarm in which locks, elections and membership requests meet moving shards.
format: 1
name: swarm-pairs
about: A swarm of all fault kinds with all workloads, while shards move.
cluster: { nodes: 3, shards: 2, snapshot_every: 200 }
workloads:
  - shard: { clients: 5, tags: 2, keys: 2, think: 20ms..100ms, requests: all, value_size: 0B..4KiB }
  - register: { clients: 1, keys: 1, think: 50ms..200ms }
  - kv: { clients: 1, keys: 2, think: 50ms..200ms, mix: { get: 2, put: 2, delete: 1 } }
  - txn: { clients: 1, keys: 2, think: 50ms..200ms }
  - session: { clients: 2, keys: 2, think: 50ms..300ms, requests: all }
  - watch: { clients: 1, prefix: "{t1}kv/" }
  - lease: { clients: 1, ttl: 2, requests: all }
  - lock: { clients: 3, ttl: 2, think: 20ms..150ms, requests: all }
  - election: { clients: 3, ttl: 2, think: 20ms..150ms, requests: all }
  - membership: { clients: 1, requests: all }
  - hello: { clients: 1, think: 100ms..300ms }
duration: 8s
faults:
  - every: 700ms..2s
    move-shard: {}
  - every: 1s..3s
    move-shard: { key: "{line}" }
swarm:
  pick: 1..4
  extra_families: [http2]
  aimed: { every: 1s..3s }
  short_runs: { share: 80%, duration: 3s..5s }
  fault_free: 30%
  vary: [timeouts, elections, client-timeout, snapshots, workloads]
  params: [require_leader, short_deadlines, shard_piece_bytes, snapshot_memory_bytes, watch_batch_changes, watch_cache_changes]
  conditions: [quorum-fault]
quorum_writes: { within: 8s }
liveness: { within: 20s }
sometimes: [shard-moved, leader-changed, node-restarted, lock-acquired]
