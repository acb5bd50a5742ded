# The member has installed the snapshot and acknowledges heartbeats, but the leader keeps waiting for the
# response. When the other follower stops, no write can commit.
format: 1
name: lost-message-stalls
about: The response to a snapshot is lost, and then the quorum needs the member that installed it.
bugs: [lost-message-stalls]
cluster: { nodes: 3, election_timeout: 500ms..1s, snapshot_every: 20 }
workloads:
  - register: { clients: 3, keys: 2, think: 100ms, mix: { put: 1 } }
duration: 16s
faults:
  - { at: 2s, as: behind, kill: { target: { follower: 1 }, restart_after: 3s } }
  - { at: 4s, message: { drop: { response: InstallSnapshot, from: { as: behind }, count: 1, for: 12s } } }
  - { at: 6s, kill: { target: { follower: 2 } } }
quorum_writes: { within: 4s }
expect: { violation: quorum-writes, within_seeds: 10 }
