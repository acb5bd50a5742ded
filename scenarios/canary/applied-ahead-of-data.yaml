# A snapshot records a newer applied index than its data reflects, so a node that restores it skips
# the entries in between.
format: 1
name: applied-ahead-of-data
about: Nodes are killed and restart from their snapshots.
bugs: [applied-ahead-of-data]
cluster: { nodes: 3, snapshot_every: 50, disk: { sync: 5ms..20ms } }
workloads:
  - kv: { clients: 6, keys: 4, think: 5ms, mix: { put: 5, range: 1 } }
duration: 15s
faults:
  - every: 1s..3s
    kill: { target: one, restart_after: 100ms..500ms }
liveness: { within: 15s }
expect: { violation: replicas-equal, within_seeds: 100 }
