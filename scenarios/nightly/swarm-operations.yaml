# Planned operations on a small cluster with slow disks and large values. There are few crashes,
# which would erase the state that a former leader or member keeps in memory.
format: 1
name: swarm-operations
about: A swarm of leadership transfers, membership changes and snapshots on 2 to 4 nodes.
cluster: { nodes: 2..4, snapshot_every: 20, disk: { sync: 5ms..60ms } }
workloads:
  - kv: { clients: 2, keys: 20, think: 20ms..100ms, value_size: 2KiB..32KiB }
  - lease: { clients: 4, ttl: 2, think: 20ms..150ms }
duration: 10s
faults:
  - every: 300ms..1500ms
    transfer-leader: {}
swarm:
  kinds: [transfer-leader, grow, shrink, replace, snapshot, failpoint, bandwidth, pause]
  aimed: { every: 700ms..2s, failpoints: [before-lease-end, before-apply, before-reply, during-snapshot-install] }
  short_runs: { share: 75%, duration: 4s..6s }
  fault_free: 30%
  vary: [elections, client-timeout, load]
liveness: { within: 20s }
sometimes: [leader-changed, member-added, member-removed, snapshot-installed, lease-expired]
