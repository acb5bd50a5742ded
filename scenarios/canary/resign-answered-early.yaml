# Election Resign responds before the resignation takes effect.
format: 1
name: resign-answered-early
about: Clients query an election's leader just after it has resigned. No fault is needed.
bugs: [resign-answered-early]
cluster: { nodes: 3 }
workloads:
  - election: { clients: 8, ttl: 1, think: 10ms..50ms }
duration: 6s
liveness: { within: 10s }
expect: { violation: mutual-exclusion, within_seeds: 100 }
