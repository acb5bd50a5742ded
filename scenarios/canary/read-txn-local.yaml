# A read-only transaction is served from local state, so a lagging node returns stale data.
format: 1
name: read-txn-local
about: Clients run read-only transactions while the leader is cut off from its peers.
bugs: [read-txn-local]
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 4, keys: 3, think: 10ms, mix: { put: 2, reads: 4 } }
duration: 6s
faults:
  - every: 2s..4s
    partition: { isolate: leader, for: 1s..2s }
liveness: { within: 10s }
expect: { violation: linearizable, within_seeds: 100 }
