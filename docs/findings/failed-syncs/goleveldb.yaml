# Shrunk from `swarm`, seed 825661026678158: the violation is linearizable/no-order.
# This plan fails with the timing seed in `world_seed` below; 20 of 20 other timing seeds fail too.
format: 1
name: failed-sync
seed: "825661026678158"
world_seed: 2885495271171927867
setup_seed: 12900953541
system_file: goleveldb
cluster: { nodes: 1, network: { latency: 500us..2ms }, disk: { sync: 100us..400us } }
workloads:
  - set: { clients: 1, keys: 2, rotate_after: 30, think: 0s..20ms, mix: { add: 3, read: 1 }, seed: 4752597181291565428 }
duration: 300ms
faults:
  - id: disk-io-error-1
    when: { event: before-sync, path: "db/*.log", during: service }
    disk: { io-error: { target: n1, for: 31.1ms, restart_after: 1ms } }
  - id: load-spike-1
    at: 0s
    load: { spike: { times: 100, for: 23.7ms } }
  - id: kill-1
    at: 200ms
    kill: { target: n1, power_loss: true, restart_after: 12.1ms }
liveness: { overtime: 180s }
