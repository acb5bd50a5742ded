# squall sweep scenarios/binaries/compaction.yaml --system systems/etcd.yaml
format: 1
name: binaries-compaction
about: One node compacts its history often and restarts, while clients write, delete and watch.
cluster: { nodes: 1, election_timeout: 500ms, disk: { sync: 1ms..10ms } }
workloads:
  - kv: { clients: 2, keys: 4, think: 20ms..100ms, mix: { get: 2, put: 4, delete: 3, range: 1, past: 1 } }
  - watch: { clients: 3, duration: 100ms..500ms, progress: false }
duration: 8s
faults:
  - { every: 300ms..1s, compact: { keep: 5 } }
  - { every: 2s..5s, kill: { target: one, restart_after: 100ms } }
liveness: { within: 15s }
sometimes: [watch-event, node-restarted]
