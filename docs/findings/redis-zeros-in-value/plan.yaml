# The violation is linearizable/no-order. `squall verify` fails with 1 of 20 timings.
format: 1
name: zeros-in-a-value
seed: "1"
world_seed: 347591885282186499
system_file: redis-aof
params: { appendfsync: always }
cluster: { nodes: 1 }
workloads:
  - set: { clients: 1, keys: 1, think: 0s..20ms, mix: { add: 1 }, value_size: 1500B, seed: 1 }
duration: 7.1s
faults:
  - { id: disk-slow-1, at: 20ms, disk: { slow: { target: n1, latency: 14s, for: 6.98s } } }
  - { id: kill-1, at: 7s, kill: { target: n1, power_loss: true, restart_after: 4ms } }
