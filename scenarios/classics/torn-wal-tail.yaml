# yaml-language-server: $schema=../schema.json
# A power loss during a write leaves a partial record. etcd's write-ahead log has checksums and
# repairs its tail for this reason.
format: 1
name: torn-wal-tail
about: Power losses tear large log records that have not been acknowledged yet.
cluster: { nodes: 3, disk: { sync: 10ms..40ms } }
workloads:
  - kv: { clients: 6, keys: 4, think: 5ms, mix: { put: 4, range: 1 }, large: 80% }
duration: 12s
faults:
  - every: 600ms..1500ms
    disk: { torn-write: { target: one, restart_after: 50ms..300ms } }
liveness: { within: 10s }
sometimes: [node-restarted]
sensitivity: { with: { bugs: [wal-accepts-torn-tail] }, violation: raft, within_seeds: 60 }
