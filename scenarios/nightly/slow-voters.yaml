# A vote counts only once it is synced, so no deadline may assume a fast disk.
format: 1
name: slow-voters
about: The leader dies, and a voter that the quorum needs syncs more slowly than the election timeout.
cluster: { nodes: 3, election_timeout: 1s..2s }
clients: { timeout: 7s }
workloads:
  - register: { clients: 3, think: 200ms, mix: { put: 1 } }
duration: 36s
faults:
  - { at: 5s, as: slow, partition: { isolate: one-follower, for: 100ms..900ms } }
  - { at: 5800ms, kill: { target: leader, power_loss: true } }
  - { at: 5800ms, disk: { slow: { target: { as: slow }, latency: 1100ms..2500ms, for: 30s } } }
available: { max_gap: 28s }
liveness: { within: 20s }
sometimes: [leader-changed]
