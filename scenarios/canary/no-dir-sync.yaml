# Log segments and snapshots are created without syncing their directory, so a power loss can remove
# them.
format: 1
name: no-dir-sync
about: A majority loses power while log segments and snapshots are rotated.
bugs: [no-dir-sync]
cluster: { nodes: 3, snapshot_every: 100 }
workloads:
  - kv: { clients: 5, keys: 4, think: 5ms }
duration: 15s
faults:
  - every: 2s..4s
    kill: { target: majority, power_loss: true, restart_after: 100ms..500ms }
liveness: { within: 15s }
expect: { violation: raft, within_seeds: 100 }
