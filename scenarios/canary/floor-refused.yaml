# A read at exactly the compaction revision is rejected as compacted.
format: 1
name: floor-refused
about: Clients read past revisions, mostly near the compaction revision.
bugs: [floor-refused]
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 4, keys: 3, think: 10ms, mix: { put: 40, past: 40, range: 10, compact: 1 } }
duration: 6s
liveness: { within: 10s }
expect: { violation: revisions, within_seeds: 100 }
