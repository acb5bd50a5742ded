# Shrunk from `swarm`, seed 458628115629051: the violation is no-panic/refusal.
# This plan fails with the timing seed in `world_seed` below; 1 of 20 other timing seeds fail too.
format: 1
name: failed-sync
seed: "458628115629051"
world_seed: 4529915442117768977
setup_seed: 7166064306
system_file: redb
warm_up: { clients: 3, workload: { register: { clients: 1, keys: 1, rotate_after: 8, think: 0s, mix: { write: 1 } } } }
cluster: { nodes: 1, disk: { sync: 100us..400us } }
workloads:
  - register:
      clients: 1
      keys: 3
      rotate_after: 10
      think: 0s..80ms
      mix: { read: 1, write: 8, delete: 8 }
      value_size: 525B..700B
      seed: 1259307049466615642
clients: { timeout: 160ms }
duration: 400ms
faults:
  - id: disk-slow-1
    at: 0s
    disk: { slow: { target: n1, latency: 0s..20ms, for: 6675.1ms } }
  - id: disk-io-error-5
    at: 59.4ms
    disk: { io-error: { target: n1, rate: 25%, for: 274.2ms, restart_after: 1ms } }
  - id: disk-lose-unsynced-3
    at: 333.6ms
    disk: { lose-unsynced: { target: n1, restart_after: 13.2ms } }
liveness: { overtime: 180s }
