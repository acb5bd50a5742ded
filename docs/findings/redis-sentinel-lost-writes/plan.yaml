# Shrunk from `redis-isolated-primary`, seed 1: the violation is durable/lost-write.
# Original failure: set1: 15001 was acknowledged before the final read was invoked, but that read does not contain it; 25 elements are lost in total
# This plan fails with the timing seed in `world_seed` below; 19 of 20 other timing seeds fail too.
format: 1
name: redis-isolated-primary
seed: "1"
world_seed: 8467144129071614358
system: generic
system_file: redis
cluster: { nodes: 6 }
workloads:
  - script:
      clients: 1
      ops:
        - client: 1
          at: 2200.043ms
          op: { guarantee: eventual, key: set1, op: add, settle_ms: 3000, value: "11001", workload: set }
duration: 5s
faults:
  - id: partition-1
    at: 1s
    partition: { isolate: n1, for: 4s }
