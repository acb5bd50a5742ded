# The commit index is synced before the entries, so after a power loss it can point past the end of
# the log.
format: 1
name: committed-id-first
about: Disks are slow, and single nodes lose power.
bugs: [committed-id-first]
cluster: { nodes: 3, disk: { sync: 5ms..60ms } }
workloads:
  - kv: { clients: 5, keys: 4, think: 5ms..20ms }
duration: 15s
faults:
  - every: 1s..2s
    kill: { target: one, power_loss: true, restart_after: 100ms..500ms }
liveness: { within: 15s }
expect: { violation: raft, within_seeds: 100 }
