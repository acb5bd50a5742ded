# The violation is no-panic/refusal. `squall verify` fails with 4 of 4 timings.
# Values are larger than a page, so the next append does not rewrite all the data of the failed sync.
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
      value_size: 5000B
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
