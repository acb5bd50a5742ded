# DeleteRange also deletes the key at `range_end`, which should be exclusive.
format: 1
name: delete-range-takes-end
about: Clients delete ranges whose end key exists.
bugs: [delete-range-takes-end]
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 4, keys: 4, think: 10ms, mix: { put: 4, delete-range: 1, range: 1 } }
duration: 6s
liveness: { within: 10s }
expect: { violation: linearizable, within_seeds: 100 }
