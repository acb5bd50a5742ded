# Failures that leave a node running: a sync that fails once, and a leader that keeps only one follower.
format: 1
name: swarm-partial
about: A failed sync before a power loss, and then a partial partition that a quorum must outlast.
cluster: { nodes: 4 }
workloads:
  - kv: { clients: 2, keys: 2, think: 200ms..400ms, mix: { put: 2, get: 1 }, value_size: 2KiB..8KiB }
duration: 16s
faults:
  - { at: 1s, as: victim, disk: { io-error: { target: one, operations: [sync], once: true, for: 500ms, restart_after: 100ms } } }
  - { at: 1700ms, disk: { lose-unsynced: { target: { as: victim }, restart_after: 100ms } } }
  - { at: 3s, partition: { groups: [[leader, { follower: 1 }], [followers]], for: 13s } }
swarm:
  # Most other faults would restart the period of `quorum_writes`.
  pick: 1
  kinds: [load-spike]
  vary: [elections, latency]
quorum_writes: { within: 8s }
liveness: { within: 20s }
sometimes: [leader-changed, node-restarted]
