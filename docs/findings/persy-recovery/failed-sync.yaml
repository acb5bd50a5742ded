# The violation is liveness/no-writes.
format: 1
name: failed-sync
seed: "75"
world_seed: 8582208289103203882
setup_seed: 1
system_file: persy
warm_up: { clients: 3, workload: { register: { clients: 1, keys: 1, rotate_after: 8, think: 0s, mix: { write: 1 } } } }
cluster: { nodes: 1, network: { latency: 500us..2ms }, disk: { sync: 100us..400us } }
workloads:
  - register:
      clients: 1
      keys: 3
      rotate_after: 10
      think: 0s..14ms
      mix: { read: 1, write: 3, delete: 3 }
      value_size: 1125B..1500B
      seed: 5493845196435347776
clients: { timeout: 180ms }
duration: 300ms
faults:
  - id: disk-io-error-1
    at: 112.6ms
    disk: { io-error: { target: n1, rate: 25%, for: 212.5ms, restart_after: 1ms } }
liveness: { overtime: 180s }
