# Compaction drops versions that are newer than the compaction revision.
format: 1
name: compact-too-much
about: Clients read recent revisions while older ones are compacted.
bugs: [compact-too-much]
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 4, keys: 3, think: 10ms, mix: { put: 4, past: 4, range: 1 } }
duration: 6s
faults:
  - every: 500ms..1s
    compact: { keep: 20 }
liveness: { within: 10s }
expect: { violation: linearizable, within_seeds: 100 }
