format: 1
name: snapshot-version-dropped
about: A reader is stalled after it takes its snapshot, while its key is overwritten and a compaction merges both versions.
cluster: { nodes: 1 }
workloads:
  # The key is written less often than the memory table is flushed, so no flush drops a version.
  - register: { clients: 1, keys: 1, think: 100ms, mix: { write: 1 } }
  - register: { clients: 1, keys: 1, think: 20ms, mix: { read: 1 } }
  - set: { clients: 1, think: 1ms, value_size: 4KiB, mix: { add: 1 } }
duration: 1500ms
liveness: { within: 3s, overtime: 0s }
faults:
  - { at: 300ms, preempt: { target: n1, functions: "Snapshot::get", stall: 300ms..500ms, for: 1s } }
