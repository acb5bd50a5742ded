# Election Observe polls instead of following every change, so it misses leaders.
format: 1
name: observe-polls
about: Clients observe an election whose leader changes often.
bugs: [observe-polls]
cluster: { nodes: 3 }
workloads:
  - election: { clients: 8, ttl: 1, think: 5ms..30ms }
duration: 15s
faults:
  - every: 2s..4s
    kill: { target: one, restart_after: 300ms..1s }
liveness: { within: 10s }
expect: { violation: mutual-exclusion, within_seeds: 100 }
