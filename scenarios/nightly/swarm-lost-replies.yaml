# A lost message takes the rest of its call with it, while the connection stays alive. The sender must
# notice that, because the quorum soon needs the member at the other end.
format: 1
name: swarm-lost-replies
about: A member that catches up loses responses to a snapshot and to entries, and then a quorum needs it.
cluster: { nodes: 3, election_timeout: 500ms..1s, snapshot_every: 20 }
workloads:
  - register: { clients: 3, keys: 2, think: 50ms..250ms, mix: { put: 3, get: 1 } }
duration: 19s
faults:
  - { at: 2s, as: behind, kill: { target: { follower: 1 }, restart_after: 3s..4s } }
  - { at: 4s, message: { drop: { response: InstallSnapshot, from: { as: behind }, count: 1, for: 15s } } }
  - { between: 6s..7s, message: { drop: { response: [Append, Beat, Ask], count: 2, for: 12s } } }
  - { between: 7s..8s, kill: { target: { follower: 2 } } }
swarm:
  # Most other faults would restart the period of `quorum_writes`.
  pick: 1
  kinds: [load-spike]
  vary: [elections, latency]
quorum_writes: { within: 6s }
liveness: { within: 20s }
sometimes: [snapshot-installed]
