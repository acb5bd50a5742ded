# A leader without a quorum serves reads until it receives a write, and then stops responding.
format: 1
name: silent-after-write
about: The leader is cut off from its peers, but not from its clients, which rarely write.
bugs: [silent-after-write]
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 6, keys: 2, think: 100ms..300ms, mix: { get: 12, put: 1 } }
duration: 20s
faults:
  - every: 4s..6s
    partition: { isolate: leader, for: 3s..4s }
liveness: { within: 15s }
expect: { violation: linearizable, within_seeds: 100 }
