# yaml-language-server: $schema=../schema.json
# One Raft group stores the assignment of shards. Its leader is cut off from its peers during a
# move, and keeps routing clients by its outdated assignment. In arangodb #12465, a shard's old
# leader kept serving it.
format: 1
name: a-move-while-nobody-knows-who-has-what
about: The leader that drives a move is cut off from its peers, but not from its clients.
cluster: { nodes: 5, shards: 3 }
workloads:
  - shard: { clients: 10, tags: 4, keys: 2, think: 5ms..20ms }
duration: 14s
faults:
  - every: 500ms..1s
    move-shard: {}
  - when: { event: shard-moving }
    repeat: 5
    partition: { isolate: leader, for: 1500ms }
liveness: { within: 15s }
sometimes: [shard-moved, leader-changed, write-during-partition]
sensitivity: { with: { bugs: [shard-old-owner-serves] }, violation: linearizable, within_seeds: 30 }
