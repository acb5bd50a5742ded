format: 1
name: snapshot-version-dropped
about: A reader is stalled after it takes its snapshot, while its key is overwritten and flushed.
cluster: { nodes: 1 }
workloads:
  - register: { clients: 1, keys: 1, think: 1ms, value_size: 4KiB, mix: { write: 1 } }
  - register: { clients: 2, keys: 1, think: 5ms, mix: { read: 1 } }
duration: 1s
liveness: { within: 3s, overtime: 0s }
faults:
  - { at: 100ms, preempt: { target: n1, functions: 'Snapshot::get', stall: 50ms..100ms, for: 800ms } }
