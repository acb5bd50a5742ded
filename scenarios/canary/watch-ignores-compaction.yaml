# A watch from a compacted revision silently starts later instead of being cancelled.
format: 1
name: watch-ignores-compaction
about: Watches start at past revisions while those revisions are being compacted.
bugs: [watch-ignores-compaction]
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 4, keys: 4, think: 5ms..15ms }
  - watch: { clients: 4, duration: 200ms..800ms }
duration: 6s
faults:
  - every: 300ms..800ms
    compact: { keep: 5 }
liveness: { within: 10s }
expect: { violation: watch, within_seeds: 100 }
