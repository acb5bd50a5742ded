# Shrunk from `swarm`, seed 672959818090019: the violation is linearizable/no-order.
# This plan fails with the timing seed in `world_seed` below; 0 of 3 other timing seeds fail too.
format: 1
name: swarm
seed: "672959818090019"
world_seed: 6700849829789611550
setup_seed: 10514997157
system_file: pysyncobj
failover: 4s
warm_up: { workload: { register: { clients: 1, keys: 1, rotate_after: 22, think: 0s, mix: { write: 1 } } } }
cluster: { nodes: 3, network: { latency: 100us..400us }, disk: { sync: 6ms..24ms }, cpus: 4 }
workloads:
  - { set: { clients: 3, think: 0s..284ms, mix: { add: 3, read: 1 }, seed: 6233133089567223106 } }
  - { set: { clients: 3, think: 0s..284ms, mix: { read: 1 }, seed: 3419185724561459673 } }
clients: { sticky: each, timeout: 1.585s, retries: 0 }
duration: 10.5s
faults:
  - id: partition-1
    at: 2501.5ms
    partition: { cut: [[leader, [c1, c2, c3]]], for: 4876.9ms }
  - id: partition-2
    at: 3135.5ms
    partition: { isolate: leader, for: 4242.9ms }
  - id: partition-3
    at: 7778.4ms
    partition: { cut: [[leader, [c1, c2, c3]]], for: 4411.5ms }
  - id: load-idle-3
    at: 7778.4ms
    load: { idle: { for: 634ms } }
  - id: partition-4
    at: 8412.4ms
    partition: { isolate: leader, for: 3777.5ms }
liveness: { within: 13s, overtime: 180s }
