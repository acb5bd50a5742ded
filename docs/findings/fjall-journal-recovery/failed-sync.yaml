# The violation is durable/lost-write.
# Values are nearly a page long, so the next write does not rewrite all the data of the failed sync. Longer ones would be compressed.
format: 1
name: failed-sync
seed: "1"
world_seed: 1
system_file: fjall
cluster: { nodes: 1 }
workloads:
  - set: { clients: 1, keys: 1, think: 40ms, mix: { add: 1 }, value_size: 4000B, seed: 1 }
duration: 800ms
faults:
  - id: disk-io-error-1
    when: { event: before-sync, path: "db/*.jnl", during: service, count: 3 }
    disk: { io-error: { target: n1, once: true, for: 100ms, restart_after: 1ms } }
  - id: disk-lose-unsynced-1
    at: 700ms
    disk: { lose-unsynced: { target: n1, restart_after: 10ms } }
