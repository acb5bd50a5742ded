# Raft must tolerate any message that is lost, late or overtaken by those of other calls.
format: 1
name: swarm-messages
about: Single kinds of message are lost, delayed, held or duplicated, around crashes, partitions and snapshots.
cluster: { nodes: [3, 3, 5], snapshot_every: 30 }
workloads:
  - shard: { clients: 2, tags: 2, keys: 2, think: 50ms..200ms, requests: all }
  - register: { clients: 2, keys: 1, think: 20ms..100ms }
  - kv: { clients: 2, keys: 3, think: 20ms..100ms }
  - session: { clients: 1, keys: 2, think: 50ms..300ms }
  - watch: { clients: 1 }
  - lease: { clients: 1, ttl: 2 }
  - lock: { clients: 2, ttl: 2 }
  - election: { clients: 2, ttl: 2 }
  - membership: { clients: 1 }
  - hello: { clients: 1, think: 100ms..300ms }
duration: 8s
swarm:
  pick: 2..5
  kinds: [message-drop, message-delay, message-hold, message-duplicate, kill, pause, partition, transfer-leader]
  aimed: { every: 700ms..2s }
  vary: [elections, snapshots, workloads]
  conditions: [quorum-fault]
quorum_writes: { within: 8s }
liveness: { within: 20s }
sometimes: [leader-changed, log-truncated, snapshot-installed]
