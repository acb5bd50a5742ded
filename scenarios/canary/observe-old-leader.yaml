# Election Observe starts from local state, so it may report a leader that has resigned.
format: 1
name: observe-old-leader
about: Clients observe an election through lagging nodes.
bugs: [observe-old-leader]
cluster: { nodes: 5 }
workloads:
  - election: { clients: 8, ttl: 1, think: 10ms..50ms }
duration: 15s
faults:
  - every: 1s..2s
    partition: { isolate: one, for: 500ms..1500ms }
  - every: 1s..2s
    pause: { target: one, for: 300ms..1s }
liveness: { within: 10s }
expect: { violation: mutual-exclusion, within_seeds: 100 }
