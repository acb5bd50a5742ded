# A leadership transfer cancels a snapshot transfer, and the follower treats the partial snapshot as
# complete.
format: 1
name: snapshot-cut-short
about: A restarted member receives a large snapshot over a slow link while leaders change.
cluster: { nodes: 3, snapshot_every: 100 }
workloads:
  - kv: { clients: 10, keys: 400, think: 1ms..5ms, large: 100%, mix: { put: 1 } }
duration: 8s
faults:
  - at: 1s
    kill: { target: n1, restart_after: 2s }
  - at: 2900ms
    bandwidth: { target: n1, limit: 128KiB/s, links: all, for: 7s }
  - every: 500ms..700ms
    transfer-leader: { to: { follower: 1 } }
  - every: 500ms..700ms
    transfer-leader: { to: { follower: 2 } }
liveness: { within: 15s }
bugs: [snapshot-cut-short]
expect: { violation: no-panic, within_seeds: 100 }
