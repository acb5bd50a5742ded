# The violation is no-panic/panic.
# Values are larger than a page, so the next transaction does not rewrite all the data of the failed sync.
format: 1
name: failed-sync
seed: "1"
world_seed: 3
system_file: zodb
cluster: { nodes: 1 }
workloads:
  - set: { clients: 1, keys: 1, think: 80ms, mix: { add: 1 }, value_size: 5000B, seed: 1 }
duration: 900ms
faults:
  - id: disk-io-error-1
    when: { event: before-sync, path: Data.fs, during: service, count: 2 }
    disk: { io-error: { target: n1, once: true, for: 10ms } }
  - id: kill-1
    at: 300ms
    kill: { target: n1, restart_after: 10ms }
  - id: disk-lose-unsynced-1
    at: 800ms
    disk: { lose-unsynced: { target: n1, restart_after: 10ms } }
