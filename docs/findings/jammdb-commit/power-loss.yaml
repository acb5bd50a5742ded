# The violation is no-panic/panic.
format: 1
name: power-loss
seed: "7"
world_seed: 1697286515633662263
setup_seed: 0
system_file: jammdb
warm_up: { clients: 3, workload: { register: { clients: 1, keys: 1, rotate_after: 8, think: 0s, mix: { write: 1 } } } }
cluster: { nodes: 1, disk: { sync: 2.5ms..10ms } }
workloads:
  - register:
      clients: 6
      keys: 2
      rotate_after: 500
      think: 0s..160ms
      mix: { read: 1, write: 3, delete: 3 }
      seed: 1252523191000693611
clients: { timeout: 245ms }
duration: 400ms
faults:
  - id: kill-1
    at: 214.513ms
    kill: { target: n1, power_loss: true, restart_after: 1784.46ms }
liveness: { overtime: 180s }
