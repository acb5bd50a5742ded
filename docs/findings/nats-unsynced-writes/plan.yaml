# Shrunk from `nats-power-loss`, seed 2: the violation is durable/lost-write.
# Original failure: set1: 2001 was acknowledged before the final read was invoked, but that read does not contain it; 13 elements are lost in total
# This plan fails with the timing seed in `world_seed` below; 6 of 20 other timing seeds fail too.
format: 1
name: nats-power-loss
seed: "2"
world_seed: 6700849829789611550
system: generic
system_file: nats
params: { sync_interval: 2m }
cluster: { nodes: 3 }
workloads:
  - script:
      clients: 1
      ops:
        - client: 1
          at: 1293.589ms
          op: { guarantee: eventual, key: set1, op: add, settle_ms: 10000, value: "2001", workload: set }
duration: 2.2s
faults:
  - id: kill-1
    at: 2s
    kill: { target: [n1, n2, n3], power_loss: true, restart_after: 200ms }
liveness: { within: 30s }
