# The violation is linearizable/no-order. It is rare: 1 of 44 timings fails in this way.
format: 1
name: zeros-in-a-value
seed: "1"
world_seed: 44
system_file: redis-aof
params: { appendfsync: always }
cluster: { nodes: 1 }
workloads:
  - set: { clients: 1, keys: 1, think: 20ms, mix: { add: 1 }, value_size: 600B, seed: 1 }
duration: 7.1s
faults:
  - { id: disk-slow-1, when: { event: write-acknowledged }, disk: { slow: { target: n1, latency: 14s, for: 7s } } }
  - { id: kill-1, at: 7s, kill: { target: n1, power_loss: true, restart_after: 4ms } }
