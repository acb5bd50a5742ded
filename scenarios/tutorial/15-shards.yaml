# yaml-language-server: $schema=../schema.json
# `shards: 3` spreads the keys over three Raft groups; a fourth group stores the assignment. Keys
# share a shard if they begin with the same {tag} or are equal up to their first /. A shard can move
# to another group at any time.
format: 1
name: 15-shards
about: Shards move while clients use keys, watches and leases. The leader is killed during moves.
cluster: { nodes: 3, shards: 3 }
workloads:
  - shard: { clients: 10, tags: 4, keys: 3, think: 10ms..40ms }
duration: 12s
faults:
  - every: 1s..2s
    move-shard: {} # moves a non-empty shard to any other group
  - at: 5s
    move-shard: { key: "{t1}", to: 2 }
  - when: { event: shard-moving }
    repeat: 3
    kill: { target: leader, restart_after: 500ms }
liveness: { within: 10s }
sometimes: [shard-moving, shard-moved, node-restarted]
