# yaml-language-server: $schema=../schema.json
# A deposed leader must truncate its log while its disk returns errors, so part of the suffix may
# never have been written (canonical/raft #450).
format: 1
name: truncation-while-writes-fail
about: Leaders are cut off, and their disks return errors when they rejoin.
cluster: { nodes: 3 }
workloads:
  - txn: { clients: 4, keys: 4, think: 20ms }
duration: 7s
faults:
  - every: 2s
    as: deposed
    partition: { isolate: leader, for: 1200ms }
  - when: { event: leader-changed }
    repeat: 3
    disk: { io-error: { target: { as: deposed }, operations: [write, sync], errno: EIO, rate: 30%, for: 1s, restart_after: 200ms } }
sometimes: [log-truncated, node-refused]
sensitivity: { with: { bugs: [truncate-one-too-many] }, violation: raft, within_seeds: 20 }
