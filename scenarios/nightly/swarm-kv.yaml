# Each seed selects a few of all the fault kinds. The clients use the whole KV service.
format: 1
name: swarm-kv
about: A swarm of faults on 3 to 7 nodes, with all KV operations.
cluster: { nodes: [3, 5, 7], snapshot_every: 200, disk: { sync: 1ms..25ms } }
workloads:
  - kv: { clients: 4, keys: 6, think: 5ms..40ms, requests: all, value_size: 0B..256KiB }
duration: 10s
swarm:
  pick: 2..6
  extra_families: [http2]
  aimed: { every: 700ms..2s }
  short_runs: { share: 80%, duration: 3s..5s }
  fault_free: 30%
  vary: [timeouts, elections, latency, keys, client-timeout, sticky, snapshots, load, mix, value-size]
  conditions: [wan, idle, quorum-fault]
quorum_writes: { within: 8s }
liveness: { within: 20s }
sometimes:
  - leader-changed
  - election-started
  - node-restarted
  - snapshot-built
  - snapshot-installed
  - log-truncated
  - log-purged
  - write-during-partition
  - outcome-unknown
