# Shrunk from `swarm`, seed 681029623545063: the violation is no-panic/refusal.
# This plan fails with the timing seed in `world_seed` below; 12 of 20 other timing seeds fail too.
format: 1
name: failed-sync
seed: "681029623545063"
world_seed: 6700849829789611550
setup_seed: 10641087867
system_file: raft-engine
warm_up: { workload: { register: { clients: 1, keys: 1, rotate_after: 8, think: 0s, mix: { write: 1 } } } }
cluster: { nodes: 1, network: { latency: 500us..2ms }, disk: { sync: 100us..400us }, cpus: 4 }
workloads:
  - set:
      clients: 2
      keys: 3
      rotate_after: 30
      think: 0s..52ms
      mix: { add: 8, read: 1 }
      value_size: 1125B..1500B
      seed: 2187687363600156139
clients: { timeout: 40ms }
duration: 900ms
faults:
  - id: disk-io-error-5
    when: { event: before-sync, path: "db/*.raftlog", during: service, count: 2 }
    within: 640.6ms..671.8ms
    disk: { io-error: { target: n1, once: true, for: 21.1ms, restart_after: 1ms } }
  - id: stop-2
    at: 408.4ms
    stop: { target: n1, grace: 160ms, restart_after: 1ms }
  - id: disk-lose-unsynced-4
    at: 898.6ms
    disk: { lose-unsynced: { target: n1, restart_after: 7.5ms } }
liveness: { overtime: 180s }
