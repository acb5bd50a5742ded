# A read of a past revision inside a transaction returns current data.
format: 1
name: txn-reads-now
about: Transactions read past revisions.
bugs: [txn-reads-now]
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 4, keys: 3, think: 10ms, mix: { put: 4, reads: 2 } }
duration: 6s
liveness: { within: 10s }
expect: { violation: linearizable, within_seeds: 100 }
