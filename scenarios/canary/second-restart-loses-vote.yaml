# A restarted node does not copy its recovered vote into new log segments, so it loses the vote if
# it purges the old segments and restarts again.
format: 1
name: second-restart-loses-vote
about: A follower restarts, purges its log, restarts again in isolation and starts an election.
bugs: [second-restart-loses-vote]
cluster: { nodes: 3, snapshot_every: 30, pre_vote: false }
workloads:
  - kv: { clients: 3, keys: 4, think: 10ms }
duration: 5s
faults:
  - at: 2s
    as: victim
    kill: { target: one-follower, restart_after: 50ms }
  - at: 3500ms
    kill: { target: { as: victim }, restart_after: 50ms }
  - at: 3500ms
    partition: { isolate: { as: victim }, for: 1500ms }
liveness: { within: 15s }
expect: { violation: raft, within_seeds: 100 }
