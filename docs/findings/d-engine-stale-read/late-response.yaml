# Shrunk from `swarm`, seed 759615158510059: the violation is linearizable/no-order.
# This plan fails with the timing seed in `world_seed` below; 3 of 3 other timing seeds fail too.
format: 1
name: swarm
seed: "759615158510059"
world_seed: 6700849829789611550
setup_seed: 11868986851
system_file: d-engine
failover: 2s
warm_up: { clients: 3, workload: { register: { clients: 1, keys: 1, rotate_after: 54, think: 0s, mix: { write: 1 } } } }
cluster: { nodes: 3, disk: { sync: 100us..400us } }
workloads:
  - { register: { clients: 3, keys: 1, think: 0s..300ms, mix: { read: 1, write: 3 }, seed: 683611359920140223 } }
  - { register: { clients: 3, keys: 1, think: 0s..300ms, mix: { read: 1 }, seed: 3632134893204502216 } }
clients: { sticky: each, timeout: 500ms, retries: 0 }
duration: 5s
faults:
  - id: delay-1
    when: { event: before-change }
    within: 1954.1ms..2287.9ms
    delay: { target: leader, by: 2179.6ms, direction: to, for: 2679.6ms }
  - id: load-idle-1
    when: { event: before-change }
    within: 1954.1ms..2287.9ms
    load: { idle: { for: 101.3ms } }
  - id: partition-1
    when: { event: before-change }
    within: 1954.1ms..2287.9ms
    partition: { cut: [[leader, [c1, c2, c3]]], for: 2679.6ms }
  - id: partition-2
    when: { event: before-change, after: 50.7ms }
    within: 1954.1ms..2287.9ms
    partition: { isolate: leader, direction: from, for: 2679.6ms }
liveness: { overtime: 180s }
