# A key that is deleted and created again keeps its old create revision.
format: 1
name: created-survives-delete
about: Clients delete, recreate, read and watch keys. No fault is needed.
bugs: [created-survives-delete]
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 3, keys: 3, think: 5ms..15ms, mix: { put: 4, delete: 2, range: 2 } }
  - watch: { clients: 3, duration: 200ms..500ms }
duration: 4s
liveness: { within: 10s }
expect: { violation: watch, within_seeds: 100 }
