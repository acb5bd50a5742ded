# yaml-language-server: $schema=../schema.json
# A careless upgrade: every node is power-cycled in turn, under load. A file's name is durable only
# after its directory is synced (Pillai et al., "All File Systems Are Not Created Equal", OSDI
# 2014).
format: 1
name: rolling-restart-under-load
about: Nodes are power-cycled one after another under an open-loop load.
cluster: { nodes: 3, snapshot_every: 100 }
workloads:
  - kv: { clients: 5, keys: 4, rate: 300/s }
duration: 12s
faults:
  - every: 3s
    rolling-restart: { order: random, down: 100ms..300ms, gap: 200ms, power_loss: true }
  - every: 4s
    kill: { target: majority, power_loss: true, restart_after: 300ms }
liveness: { within: 10s }
sometimes: [node-restarted]
sensitivity: { with: { bugs: [no-dir-sync] }, violation: raft, within_seeds: 40 }
