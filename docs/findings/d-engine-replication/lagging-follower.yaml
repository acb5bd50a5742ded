# Reduced from `swarm`: the violation is linearizable/no-order. `squall verify` fails with 1 of 8 timings.
format: 1
name: lagging-follower
seed: "525568342330039"
world_seed: 2141458886241688957
setup_seed: 8212005348
system_file: d-engine
failover: 2s
warm_up:
  clients: 3
  writes: 429
  workload: { register: { clients: 1, keys: 1, rotate_after: 54, think: 0s, mix: { write: 1 } } }
cluster: { nodes: 3, network: { latency: 500us..2ms }, disk: { sync: 6ms..24ms } }
workloads:
  - register:
      clients: 2
      keys: 1
      rotate_after: 10
      think: 0s..332ms
      mix: { read: 1, write: 8 }
      value_size: 1125B..1500B
      seed: 4519221241899903144
clients: { timeout: 525ms }
duration: 11.1s
faults:
  - id: kill-1
    when: { event: after-write, path: db/storage/logs/log.data, during: service, count: 2 }
    within: 4236.7ms..4632.8ms
    kill: { target: subject, restart_after: 163ms }
  - id: load-spike-1
    at: 4236.7ms
    load: { spike: { times: 100, for: 396.1ms } }
  - id: partition-1
    at: 8s
    partition: { isolate: leader, for: 3017.7ms }
liveness: { overtime: 180s }
