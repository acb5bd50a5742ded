# Truncating a conflicting log suffix also removes the last matching entry, which was acknowledged.
format: 1
name: truncate-one-too-many
about: Writes on both sides of a partition leave conflicting log suffixes.
bugs: [truncate-one-too-many]
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 6, keys: 3, think: 5ms, mix: { put: 5, range: 1 } }
duration: 15s
faults:
  - every: 2s..4s
    partition: { isolate: leader, for: 1s..2s }
liveness: { within: 15s }
expect: { violation: raft, within_seeds: 100 }
