# The violation is a lost write, without any crash.
format: 1
name: failed-sync
seed: "7"
world_seed: 1697286515633662263
setup_seed: 0
system_file: jammdb
cluster: { nodes: 1 }
workloads:
  - register:
      clients: 1
      write_once: true
      think: 20ms
      mix: { write: 1 }
      value_size: 1000B
      seed: 1252523191000693611
duration: 600ms
faults:
  - id: disk-io-error-1
    when: { event: before-sync, path: data.db, during: service, count: 12 }
    disk: { io-error: { target: n1, once: true, for: 10ms } }
liveness: { overtime: 180s }
