# A node ignores an I/O error while saving its vote, so a restart takes it back to an earlier vote.
format: 1
name: vote-error-ignored
about: A node fails to save its vote during an election, and restarts soon afterwards.
bugs: [vote-error-ignored]
cluster: { nodes: 3 }
workloads:
  - register: { clients: 2, keys: 2, think: 50ms }
duration: 4s
faults:
  - at: 2s
    failpoint: { point: before-vote, target: one-follower, action: error, times: 2, for: 1s, restart_after: 200ms }
  - at: 2100ms
    transfer-leader: { to: one-follower }
  - when: { event: failpoint-hit, after: 100ms }
    kill: { target: subject, restart_after: 100ms }
liveness: { within: 15s }
expect: { violation: raft, within_seeds: 100 }
