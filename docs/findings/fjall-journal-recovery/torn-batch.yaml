# The violation is no-panic/refusal.
format: 1
name: torn-batch
seed: "78"
world_seed: 6700849829789611550
setup_seed: 1
system_file: fjall
warm_up:
  clients: 3
  writes: 1
  workload: { register: { clients: 1, keys: 1, rotate_after: 8, think: 0s, mix: { write: 1 } } }
cluster: { nodes: 1, disk: { sync: 100us..400us } }
workloads:
  - register:
      clients: 1
      keys: 16
      write_once: true
      think: 0s..52ms
      mix: { read: 1, write: 3, delete: 3 }
      value_size: 1125B..1500B
      seed: 771262970800342803
clients: { timeout: 125ms }
duration: 7.379s
faults:
  - id: disk-slow-1
    at: 246.8ms
    disk: { slow: { target: n1, latency: 14s, for: 7077.3ms } }
  - id: kill-3
    at: 7321.3ms
    kill: { target: n1, power_loss: true, restart_after: 2.9ms }
liveness: { overtime: 180s }
