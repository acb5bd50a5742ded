# Shrunk from `swarm`, seed 681029623558093: the violation is linearizable/no-order.
# This plan fails with the timing seed in `world_seed` below; 8 of 20 other timing seeds fail too.
format: 1
name: read-error
seed: "681029623558093"
world_seed: 567519745055761557
setup_seed: 10641087868
system_file: raft-engine
warm_up: { clients: 3, workload: { register: { clients: 1, keys: 1, rotate_after: 8, think: 0s, mix: { write: 1 } } } }
cluster: { nodes: 1, network: { latency: 500us..2ms }, disk: { sync: 2.5ms..10ms } }
workloads:
  - script: { clients: 1, ops: [{ client: 1, at: 0s, op: { key: k11, op: write, value: "7001", workload: register } }] }
clients: { timeout: 160ms }
duration: 200ms
faults:
  - id: kill-1
    at: 64.377ms
    kill: { target: n1, restart_after: 5.3ms }
  - id: disk-io-error-6
    at: 64.377ms
    disk: { io-error: { target: n1, operations: [read], rate: 50%, once: true, for: 61.3ms, restart_after: 1ms } }
liveness: { overtime: 180s }
