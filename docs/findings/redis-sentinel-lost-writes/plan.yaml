# Shrunk from `redis-isolated-primary`, seed 0: the violation is durable/lost-write.
# Original failure: set1: 19001 was acknowledged before the final read was invoked, but that read does not contain it; 20 elements are lost in total
# This plan fails with the timing seed in `world_seed` below; 20 of 20 other timing seeds fail too.
format: 1
name: redis-isolated-primary
seed: "0"
world_seed: 6015368778505196800
system: generic
system_file: redis
cluster: { nodes: 6 }
workloads:
  - { set: { clients: 1, think: 100ms..200ms, consistency: eventual, settle: 3s, seed: 3741725339061874218 } }
duration: 8s
faults:
  - id: partition-1
    at: 4s
    partition: { isolate: n1, for: 4s }
