# Raft must tolerate any message that is lost, late or overtaken by those of other calls.
format: 1
name: swarm-messages
about: Single kinds of message are lost, delayed or held, around crashes, partitions and snapshots.
cluster: { nodes: [3, 3, 5], snapshot_every: 30 }
workloads:
  - kv: { clients: 4, keys: 3, think: 10ms..80ms }
duration: 10s
swarm:
  pick: 2..5
  kinds: [message-drop, message-delay, message-hold, kill, pause, partition, transfer-leader]
  aimed: { every: 700ms..2s }
  vary: [elections, snapshots]
quorum_writes: { within: 8s }
liveness: { within: 20s }
sometimes: [leader-changed, log-truncated, snapshot-installed]
