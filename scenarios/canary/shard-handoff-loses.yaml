# A shard's old group accepts writes after the shard was copied, and they are lost.
format: 1
name: shard-handoff-loses
about: Shards move while clients write to them.
cluster: { nodes: 3, shards: 2 }
workloads:
  - shard: { clients: 10, tags: 4, keys: 2, think: 5ms..20ms }
duration: 12s
faults:
  - every: 500ms..1500ms
    move-shard: {}
liveness: { within: 20s }
bugs: [shard-handoff-loses]
expect: { violation: linearizable, within_seeds: 100 }
