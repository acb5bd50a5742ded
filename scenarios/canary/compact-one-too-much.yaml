# Compaction goes one revision too far and drops versions that are visible at the compaction
# revision.
format: 1
name: compact-one-too-much
about: Clients read past revisions, mostly near the compaction revision.
bugs: [compact-one-too-much]
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 4, keys: 3, think: 10ms, mix: { put: 40, past: 40, range: 10, compact: 1 } }
duration: 6s
liveness: { within: 10s }
expect: { violation: linearizable, within_seeds: 100 }
