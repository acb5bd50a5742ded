format: 1
name: create-overtakes-cancel
about: A watch stream must confirm a cancellation before a later creation, even if different groups serve them.
seed: "5043"
world_seed: 3533829806963517683
cluster:
  nodes: 3
  heartbeat: 50ms
  election_timeout: 150ms..300ms
  snapshot_every: 20
  shards: 2
  network: { latency: 100us..1ms }
  disk: { sync: 1ms..3ms }
workloads:
  - { shard: { clients: 5, tags: 4, keys: 2, think: 5ms..40ms, requests: all, seed: 6408511682229661361 } }
clients: { sticky: each }
duration: 3137.891ms
faults:
  - id: disk-io-error-1
    when: { event: node-restarted, after: 670us }
    within: 400ms..3137.891ms
    repeat: 4
    disk: { io-error: { target: subject, once: true, for: 1813.686ms, restart_after: 20.928ms } }
  - id: compact-1
    when: { event: shard-moved, after: 7.621ms }
    within: 499.558ms..2899.558ms
    repeat: 4
    compact: { keep: 10 }
  - id: partition-1
    when: { event: shard-moved, after: 356.152ms }
    within: 499.558ms..2899.558ms
    repeat: 4
    partition: { isolate: leader, for: 24.761ms }
  - id: move-shard-1
    at: 499.558ms
    move-shard: { seed: 8128830898632009231 }
  - id: failpoint-4
    at: 879.578ms
    failpoint: { point: after-log-sync, target: [n1, n2, n3], action: error, for: 2258.313ms, restart_after: 34.347ms }
  - id: move-shard-2
    at: 1574.024ms
    move-shard: { seed: 7495088922525399119 }
liveness: { within: 20s }
