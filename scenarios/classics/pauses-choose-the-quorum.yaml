# yaml-language-server: $schema=../schema.json
# A single power loss can lose acknowledged writes if nodes acknowledge before they sync: pauses
# make the node that forgot the writes part of the next quorum (nats-server #7567).
format: 1
name: pauses-choose-the-quorum
about: One follower loses power, then forms a quorum with the two nodes that missed the last writes.
cluster: { nodes: 5, disk: { sync: 20ms..60ms } }
workloads:
  - kv: { clients: 5, keys: 6, think: 10ms }
duration: 5s
faults:
  - at: 1500ms
    as: behind
    partition: { groups: [[{ follower: 1 }, { follower: 2 }]], for: 600ms }
  - at: 2s
    kill: { target: { follower: 3 }, power_loss: true, restart_after: 200ms }
  - at: 2050ms
    pause: { target: leader, for: 2500ms }
  - at: 2050ms
    pause: { target: { follower: 4 }, for: 2500ms }
sometimes: [leader-changed]
sensitivity: { with: { bugs: [ack-before-sync] }, violation: linearizable, within_seeds: 20 }
