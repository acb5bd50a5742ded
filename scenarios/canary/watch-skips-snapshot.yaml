# Installing a snapshot does not reset the cache of recent changes, so watches on that node miss the
# events that the snapshot covers.
format: 1
name: watch-skips-snapshot
about: Followers with open watches fall behind and catch up from a snapshot.
bugs: [watch-skips-snapshot]
cluster: { nodes: 3, snapshot_every: 20 }
workloads:
  - kv: { clients: 6, keys: 4, think: 10ms, mix: { put: 1 } }
  - watch: { clients: 3, duration: 2s..3s }
clients: { sticky: each }
duration: 6s
faults:
  - every: 1500ms..2s
    partition: { isolate: one-follower, for: 1s }
liveness: { within: 15s }
expect: { violation: watch, within_seeds: 100 }
