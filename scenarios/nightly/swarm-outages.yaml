# A light load keeps long runs cheap. Each seed has a few short faults, and ends
# with one fault that outlasts the deadline for writes.
format: 1
name: swarm-outages
about: One long partition or disk fault on 3 to 5 nodes, during which a quorum must serve writes.
cluster: { nodes: 3..5 }
workloads:
  - kv: { clients: 3, keys: 2, think: 100ms..300ms, mix: { put: 2, get: 1 }, value_size: 2KiB..8KiB }
duration: 2s
swarm:
  kinds: [partition, pause, disk-io-error, kill]
  aimed: { every: 700ms..2s }
  fault_free: 30%
  vary: [elections]
  conditions: [wan, quorum-fault]
quorum_writes: { within: 8s }
liveness: { within: 20s }
sometimes: [leader-changed]
