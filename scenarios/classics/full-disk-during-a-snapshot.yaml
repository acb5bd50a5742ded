# yaml-language-server: $schema=../schema.json
# A disk fills up while a snapshot is written. This is a common outage, and etcd has had a space
# quota since 3.0 to prevent it. Writes may be rejected, but reads must continue, and writes must
# resume once there is space.
format: 1
name: full-disk-during-a-snapshot
about: Disks are full for seconds while snapshots are due.
cluster: { nodes: 3, snapshot_every: 60 }
workloads:
  - kv: { clients: 6, keys: 6, think: 2ms, mix: { put: 4, get: 2 }, large: 60% }
duration: 10s
faults:
  - every: 3s
    disk: { full: { target: all, for: 2s } }
liveness: { within: 10s }
sometimes: [snapshot-built, space-exceeded]
sensitivity: { with: { bugs: [full-disk-is-fatal] }, violation: no-panic, within_seeds: 20 }
