# Snapshots omit leases, so a node that restores one and becomes the leader has lost them.
format: 1
name: snapshot-without-leases
about: Leaders lose power and restart from snapshots while clients renew leases.
bugs: [snapshot-without-leases]
cluster: { nodes: 3, snapshot_every: 40 }
workloads:
  - lease: { clients: 4, ttl: 3 }
  - kv: { clients: 2, keys: 3, think: 10ms }
duration: 12s
faults:
  - every: 1s..2s
    kill: { target: leader, power_loss: true, restart_after: 200ms..500ms }
liveness: { within: 15s }
expect: { violation: lease, within_seeds: 100 }
