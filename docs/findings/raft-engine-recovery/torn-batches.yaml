# Shrunk from `swarm`, seed 681029623525035: the violation is no-panic/panic.
# This plan fails with the timing seed in `world_seed` below; 0 of 20 other timing seeds fail too.
format: 1
name: torn-batches
seed: "681029623525035"
world_seed: 4937147981173426594
setup_seed: 10641087867
system_file: raft-engine
warm_up:
  clients: 3
  writes: 32
  workload: { register: { clients: 1, keys: 1, rotate_after: 8, think: 0s, mix: { write: 1 } } }
cluster: { nodes: 1, network: { latency: 100us..400us } }
workloads:
  - register:
      clients: 6
      keys: 1
      write_once: true
      think: 0s..40ms
      mix: { read: 1, write: 8, delete: 8 }
      value_size: 1125B..1500B
      seed: 3714265523076454009
clients: { timeout: 55ms }
duration: 500ms
faults:
  - id: kill-1
    when: { event: before-sync, path: "db/*.raftlog", during: service, count: 3 }
    within: 207.8ms..221ms
    kill: { target: n1, power_loss: true, restart_after: 5.3ms }
  - id: kill-2
    when: { event: before-sync, path: "db/*.raftlog", during: service, count: 5 }
    within: 444ms..457.2ms
    kill: { target: n1, power_loss: true, restart_after: 9.2ms }
  - id: load-spike-1
    at: 207.8ms
    load: { spike: { times: 100, for: 13.2ms } }
  - id: load-spike-2
    at: 444ms
    load: { spike: { times: 100, for: 13.2ms } }
liveness: { overtime: 180s }
