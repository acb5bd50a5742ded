# yaml-language-server: $schema=../schema.json
# A node has accepted a snapshot, but its data is not in place yet. A linearizable read on that
# node must wait instead of returning the old data (ArcadeDB #6159).
format: 1
name: reads-during-a-snapshot-install
about: A follower serves clients while its installation of a snapshot is stalled.
cluster: { nodes: 3, snapshot_every: 30 }
workloads:
  - register: { clients: 6, keys: 3, think: 20ms }
clients: { sticky: each }
duration: 5s
faults:
  - at: 1200ms
    as: lagging
    kill: { target: one-follower, restart_after: 1s }
  - at: 2s
    failpoint: { point: during-snapshot-install, target: { as: lagging }, action: delay, by: 1s, for: 2s }
sometimes: [snapshot-installed, failpoint-hit]
sensitivity: { with: { bugs: [read-index-no-wait] }, violation: linearizable, within_seeds: 20 }
