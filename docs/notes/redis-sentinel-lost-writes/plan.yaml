# One write to a primary that is cut off. The violation is durable/lost-write.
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
          at: 1100ms
          op: { guarantee: eventual, key: set1, op: add, settle_ms: 3000, value: "11001", workload: set }
duration: 5s
faults:
  - id: partition-1
    at: 1s
    partition: { isolate: n1, for: 4s }
