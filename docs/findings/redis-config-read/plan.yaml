# Shrunk from `swarm`, seed 773600194670098: the violation is liveness/not-served.
# This plan fails with the timing seed in `world_seed` below; 5 of 5 other timing seeds fail too.
format: 1
name: config-read
seed: "773600194670098"
world_seed: 4436051074683654710
setup_seed: 12087503041
system_file: redis-aof
params: { appendfsync: always }
warm_up: { clients: 3, workload: { set: { clients: 1, rotate_after: 8, think: 0s, mix: { add: 1 } } } }
cluster: { nodes: 1, network: { latency: 500us..2ms }, disk: { sync: 100us..400us } }
workloads:
  - { script: { clients: 1, ops: [{ client: 1, at: 111.988ms, op: { key: set2, op: read, workload: set } }] } }
clients: { timeout: 150ms }
duration: 200ms
faults:
  - id: kill-2
    at: 0s
    kill: { target: n1, restart_after: 14.7ms }
  - id: disk-io-error-2
    at: 0s
    disk: { io-error: { target: n1, operations: [read], once: true, for: 41.7ms, restart_after: 1ms } }
liveness: { overtime: 180s }
