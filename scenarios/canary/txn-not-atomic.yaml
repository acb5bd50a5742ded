# A transaction's compares are evaluated after its first write instead of before it.
format: 1
name: txn-not-atomic
about: Clients run transactions on a few keys. No fault is needed.
bugs: [txn-not-atomic]
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 4, keys: 3, think: 10ms, mix: { txn: 3, put: 1, range: 1 } }
duration: 3s
liveness: { within: 10s }
expect: { violation: linearizable, within_seeds: 100 }
