# For 2.6.0-sync: n1 crashes in fiber_wakeup.
format: 1
name: pending-transaction
seed: 0
world_seed: 0
system_file: tarantool
cluster: { nodes: 3 }
workloads:
  - set: { clients: 3, keys: 1, think: 50ms, mix: { add: 1 }, consistency: eventual, seed: 0 }
duration: 1s
faults:
  - { id: partition-1, at: 100ms, partition: { cut: [[n1, n2], [n1, n3]], for: 400ms } }
  - { id: kill-1, at: 400ms, kill: { target: n1, restart_after: 200ms } }
