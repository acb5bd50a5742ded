# yaml-language-server: $schema=../schema.json
# All disks of a zone stall for so long that its nodes need snapshots, and the first transfer
# fails. The leader must try again (tikv #19672).
format: 1
name: stalled-zone-catches-up
about: The disks of one zone stall, and its nodes restart while they receive snapshots.
cluster:
  nodes: 5
  snapshot_every: 30
  network: { zones: { groups: [[n1, n2]], between: 5ms..10ms } }
workloads:
  - kv: { clients: 5, keys: 20, think: 20ms }
duration: 7s
faults:
  - at: 1s
    transfer-leader: { to: [n3, n4] }
  - at: 1500ms
    disk: { slow: { target: [n1, n2], latency: 2s..3s, for: 2s } }
  - at: 2s
    kill: { target: [n1, n2], restart_after: 1500ms }
  - at: 2s
    failpoint: { point: during-snapshot-install, target: [n1, n2], action: kill, for: 4s, restart_after: 300ms }
liveness: { within: 10s }
sometimes: [snapshot-installed]
sensitivity: { with: { bugs: [snapshot-never-again] }, violation: liveness, within_seeds: 20 }
