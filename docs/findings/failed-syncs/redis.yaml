# The violation is no-panic/refusal. `squall verify` fails with 4 of 4 timings.
format: 1
name: failed-directory-sync
seed: "1"
world_seed: 1
system_file: redis-aof
params: { appendfsync: always }
cluster: { nodes: 1 }
workloads:
  - set: { clients: 1, keys: 1, think: 0s..20ms, mix: { add: 1 }, value_size: 200B, seed: 1 }
duration: 1s
faults:
  - id: disk-io-error-1
    when: { event: before-sync, path: appendonlydir, during: service, count: 2 }
    disk: { io-error: { target: n1, once: true, for: 10ms } }
  - id: kill-1
    when: { event: before-sync, path: appendonlydir, during: service, count: 2, after: 50ms }
    kill: { target: n1, restart_after: 10ms }
