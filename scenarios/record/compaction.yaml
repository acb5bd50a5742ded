# For `squall record` against a real etcd. Clients delete keys, compact, and watch from exactly the
# compaction revision. Up to 3.5.15, etcd drops a deletion at that revision, so such a watch misses
# it (etcd #18089). The `watch` checker detects this.
format: 1
name: compaction
about: Watches start at the revision that other clients have just compacted to.
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 4, keys: 4, think: 1ms..5ms, mix: { put: 10, delete: 8, compact: 2 } }
  - watch: { clients: 6, duration: 50ms..300ms, progress: false }
duration: 6s
liveness: { within: 10s }
