# A request that is retried within a session is applied again.
format: 1
name: retry-applied-twice
about: Clients retry writes within sessions. A watch must report each write once.
bugs: [retry-applied-twice]
cluster: { nodes: 3 }
workloads:
  - session: { clients: 3, keys: 3, think: 10ms..50ms }
  - watch: { clients: 1 }
duration: 5s
liveness: { within: 10s }
expect: { violation: sessions, within_seeds: 100 }
