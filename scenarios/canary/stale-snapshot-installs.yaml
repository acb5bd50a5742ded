# A node installs a snapshot that is older than its own state.
format: 1
name: stale-snapshot-installs
about: Messages between nodes are duplicated while one follower is repeatedly down.
bugs: [stale-snapshot-installs]
cluster: { nodes: 3, snapshot_every: 100 }
workloads:
  - kv: { clients: 6, keys: 4, think: 5ms, mix: { put: 5, range: 1 } }
duration: 10s
faults:
  - at: 500ms
    duplicate: { target: all, rate: 50%, for: 9s }
  - every: 1500ms..3s
    kill: { target: { follower: 1 }, restart_after: 1s }
liveness: { within: 10s }
expect: { violation: replicas-equal, within_seeds: 100 }
