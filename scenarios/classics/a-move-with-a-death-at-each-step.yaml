# yaml-language-server: $schema=../schema.json
# A move freezes, copies, installs, announces and finally deletes a shard (MIT 6.5840, lab 5;
# MadRaft, challenge 1). The node that drives the move is killed between these steps, and followers
# lose power during the move. The next leader must complete it.
format: 1
name: a-move-with-a-death-at-each-step
about: The node that drives a shard move is killed between the steps of the move.
cluster: { nodes: 3, shards: 2, snapshot_every: 100 }
workloads:
  - shard: { clients: 10, tags: 4, keys: 2, think: 5ms..20ms }
duration: 14s
faults:
  - every: 700ms..1500ms
    move-shard: {}
  - at: 1s
    failpoint: { point: before-shard-freeze, target: all, action: kill, for: 3s, restart_after: 300ms }
  - at: 4s
    failpoint: { point: before-shard-install, target: all, action: kill, for: 3s, restart_after: 300ms }
  - at: 7s
    failpoint: { point: before-shard-moved, target: all, action: kill, for: 3s, restart_after: 300ms }
  - at: 10s
    failpoint: { point: before-shard-collect, target: all, action: kill, for: 3s, restart_after: 300ms }
  - when: { event: shard-moving, after: 5ms }
    repeat: 4
    kill: { target: one-follower, power_loss: true, restart_after: 300ms }
liveness: { within: 15s }
sometimes: [shard-moving, shard-moved, failpoint-hit, node-restarted]
sensitivity: { with: { bugs: [shard-gc-early] }, violation: shards, within_seeds: 20 }
