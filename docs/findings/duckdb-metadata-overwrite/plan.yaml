# The violation is no-panic/panic.
# A checkpoint syncs twice, so the third sync follows the second checkpoint's write of the metadata block.
format: 1
name: torn-checkpoint
seed: "1"
world_seed: 1
system_file: duckdb
cluster: { nodes: 1 }
workloads:
  - set: { clients: 1, keys: 1, think: 10ms, mix: { add: 1 }, value_size: 16KiB, seed: 1 }
duration: 500ms
faults:
  - id: disk-torn-write-1
    when: { event: before-sync, path: data.duckdb, during: service, count: 3 }
    disk: { torn-write: { target: n1, restart_after: 10ms } }
