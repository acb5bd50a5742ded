# A node exits when its disk is full, instead of waiting for space.
format: 1
name: full-disk-is-fatal
about: Disks are full for seconds while snapshots are due.
bugs: [full-disk-is-fatal]
cluster: { nodes: 3, snapshot_every: 60 }
workloads:
  - kv: { clients: 6, keys: 6, think: 2ms, mix: { put: 4, get: 2 }, large: 60% }
duration: 8s
faults:
  - every: 2s..3s
    disk: { full: { target: minority, for: 1500ms } }
liveness: { within: 10s }
expect: { violation: no-panic, within_seeds: 100 }
