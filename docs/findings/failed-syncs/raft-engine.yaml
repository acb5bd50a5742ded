# The violation is no-panic/refusal. `squall verify` fails with 4 of 4 timings.
# Values are larger than a page, so the next append does not rewrite all the data of the failed sync.
format: 1
name: failed-sync
seed: "1"
world_seed: 1
system_file: raft-engine
cluster: { nodes: 1 }
workloads:
  - set: { clients: 1, keys: 1, think: 0s..10ms, mix: { add: 1 }, value_size: 5000B, seed: 1 }
duration: 300ms
faults:
  - id: disk-io-error-1
    when: { event: before-sync, path: "db/*.raftlog", during: service, count: 2 }
    disk: { io-error: { target: n1, once: true, for: 10ms, restart_after: 1ms } }
  - id: disk-lose-unsynced-1
    at: 250ms
    disk: { lose-unsynced: { target: n1, restart_after: 10ms } }
