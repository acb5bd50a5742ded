# Shrunk from `swarm`, seed 1039243890836049: the violation is no-panic/refusal.
# This plan fails with the timing seed in `world_seed` below; 20 of 20 other timing seeds fail too.
format: 1
name: failed-sync
seed: "1039243890836049"
world_seed: 773315251425892880
setup_seed: 16238185794
system_file: buntdb
cluster: { nodes: 1 }
workloads:
  - set:
      clients: 1
      keys: 16
      rotate_after: 10
      think: 0s..106ms
      mix: { add: 8, read: 1 }
      value_size: 1125B..1500B
      seed: 6412178831926435552
duration: 300ms
faults:
  - id: disk-io-error-1
    when: { event: before-sync, path: data.db, during: recovery }
    disk: { io-error: { target: subject, for: 46ms } }
  - id: kill-1
    at: 0s
    kill: { target: n1, restart_after: 2.8ms }
  - id: disk-lose-unsynced-3
    at: 200ms
    disk: { lose-unsynced: { target: n1 } }
liveness: { overtime: 180s }
