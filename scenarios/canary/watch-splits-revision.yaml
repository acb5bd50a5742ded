# A watch splits the events of one revision across several responses.
format: 1
name: watch-splits-revision
about: Clients watch transactions that write several keys. No fault is needed.
bugs: [watch-splits-revision]
cluster: { nodes: 3 }
workloads:
  - txn: { clients: 3, keys: 4, think: 10ms }
  - watch: { clients: 2, duration: 500ms..1s }
duration: 3s
liveness: { within: 10s }
expect: { violation: watch, within_seeds: 100 }
