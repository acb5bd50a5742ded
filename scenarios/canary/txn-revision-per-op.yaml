# Each write in a transaction gets its own revision instead of sharing one.
format: 1
name: txn-revision-per-op
about: Transactions write several keys, and range reads show their revisions. No fault is needed.
bugs: [txn-revision-per-op]
cluster: { nodes: 3 }
workloads:
  - txn: { clients: 4, keys: 4, think: 10ms }
duration: 3s
liveness: { within: 10s }
expect: { violation: revisions, within_seeds: 100 }
