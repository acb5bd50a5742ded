# For 2.6.0: the violation is durable/lost-write.
format: 1
name: unsynced-log
seed: 0
world_seed: 0
system_file: tarantool
cluster: { nodes: 1 }
workloads:
  - set: { clients: 1, keys: 1, think: 50ms, mix: { add: 1 }, consistency: eventual, seed: 0 }
duration: 1s
faults:
  - { id: stop-1, at: 100ms, stop: { target: n1, grace: 140ms, restart_after: 1ms } }
  - { id: disk-lose-unsynced-1, at: 900ms, disk: { lose-unsynced: { target: n1, restart_after: 1ms } } }
