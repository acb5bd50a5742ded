# A serializable read's header reports a later revision than the one that was read.
format: 1
name: serializable-header-late
about: Serializable reads run concurrently with writes.
bugs: [serializable-header-late]
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 6, keys: 3, think: 1ms..5ms, mix: { put: 4, reads: 2 } }
duration: 6s
liveness: { within: 10s }
expect: { violation: linearizable, within_seeds: 100 }
