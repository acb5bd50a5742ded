# The load continues after recovery, and every single operation must meet the latency bound. This
# detects starvation.
format: 1
name: prompt
about: A swarm of faults on 3 to 7 nodes. After recovery, each operation must complete in time.
cluster: { nodes: [3, 5, 7], snapshot_every: 200, disk: { sync: 1ms..25ms } }
workloads:
  - kv: { clients: 5, keys: 2, think: 20ms..200ms, mix: { get: 8, range: 2, past: 2, put: 4, txn: 1, compact: 1 } }
  - watch: { clients: 1 }
duration: 10s
swarm:
  pick: 1..4
  extra_families: [http2]
  aimed: { every: 700ms..2s }
  short_runs: { share: 80%, duration: 3s..5s }
  fault_free: 30%
  vary: [timeouts, elections, sticky, snapshots, mix]
liveness: { within: 20s }
latency_bound: { within: 3s, duration: 4s }
sometimes: [leader-changed, node-restarted, outcome-unknown]
