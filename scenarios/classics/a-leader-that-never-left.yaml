# yaml-language-server: $schema=../schema.json
# Raft, 5.2: whoever starts again follows, and leads only once it is elected anew. openraft 0.10 lets a leader lead on in its old term unless it is
# told not to, and counts a write as committed that a majority without the leader holds (docs/findings/openraft-leader-restore).
format: 1
name: a-leader-that-never-left
about: A leader loses power, and with it what only the others had on their disks yet; then it is back at once.
cluster: { nodes: 3, disk: { sync: 20ms..60ms } }
workloads:
  - kv: { clients: 5, keys: 6, think: 5ms..40ms }
duration: 10s
faults:
  - every: 1s..2s
    disk: { torn-write: { target: leader, restart_after: 20ms..800ms } }
liveness: { within: 10s }
sometimes: [node-restarted, leader-changed]
bites: { with: { bugs: [leader-restore] }, violation: raft, within_seeds: 40 }
