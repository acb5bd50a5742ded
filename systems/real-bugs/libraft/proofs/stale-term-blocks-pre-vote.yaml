format: 1
name: stale-term-blocks-pre-vote
about: A node misses an election, and is then needed for the next one.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 2, think: 100ms }
duration: 5s
faults:
  - { at: 1200ms, kill: { target: one-follower, restart_after: 3s } }
  - { at: 1500ms, kill: { target: leader, restart_after: 100ms } }
  - { at: 4s, kill: { target: leader } }
liveness: { within: 10s, heal: quorum }
