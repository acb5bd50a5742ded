# yaml-language-server: $schema=../schema.json
# A watch resumes from a revision that has since been compacted. The server must report this, or the
# client silently misses changes.
format: 1
name: compaction-under-a-watch
about: Watches resume from past revisions while those revisions are being compacted.
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 4, keys: 4, think: 5ms..15ms }
  - watch: { clients: 4, duration: 200ms..800ms }
duration: 8s
faults:
  - every: 300ms..800ms
    compact: { keep: 5 }
  - every: 1s..2s
    reset-connections: { target: all, links: clients }
liveness: { within: 10s }
sometimes: [watch-compacted, watch-resumed]
sensitivity: { with: { bugs: [watch-ignores-compaction] }, violation: watch, within_seeds: 20 }
