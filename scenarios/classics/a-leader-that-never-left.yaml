# yaml-language-server: $schema=../schema.json
# Raft paper, section 5.2: a restarted node is a follower until it wins an election. The alphas
# of openraft 0.10 let a restarted leader resume its old term. It also commits entries that a majority
# has synced but the leader has not. See docs/findings/openraft-leader-restore.
format: 1
name: a-leader-that-never-left
about: The leader loses power and entries that only its followers have synced, then restarts.
cluster: { nodes: 3, disk: { sync: 20ms..60ms } }
workloads:
  - kv: { clients: 5, keys: 6, think: 5ms..40ms }
duration: 10s
faults:
  - every: 1s..2s
    disk: { torn-write: { target: leader, restart_after: 20ms..800ms } }
liveness: { within: 10s }
sometimes: [node-restarted, leader-changed]
sensitivity: { with: { bugs: [leader-restore] }, violation: raft, within_seeds: 40 }
