# yaml-language-server: $schema=../../schema.json
# The Raft groups of a node share their connections, so a call of one group can overtake those of another.
format: 1
name: family-messages
about: Only faults on messages, while shards move.
cluster: { nodes: 3, shards: 2, snapshot_every: 30 }
workloads:
  - shard: { clients: 3, tags: 2, keys: 2, think: 20ms..100ms, requests: all }
duration: 8s
faults:
  - every: 700ms..2s
    move-shard: {}
swarm: { pick: 1..3, kinds: [message-drop, message-delay, message-hold, message-duplicate] }
liveness: { within: 20s }
sometimes: [shard-moved, leader-changed, outcome-unknown]
