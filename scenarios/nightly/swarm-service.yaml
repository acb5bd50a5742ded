# Each seed selects a few of all the fault kinds. The clients use all services.
format: 1
name: swarm-service
about: A swarm of faults on 3 or 5 nodes, with all workloads.
cluster: { nodes: [3, 5], snapshot_every: 200, disk: { sync: 1ms..15ms } }
workloads:
  - kv: { clients: 2, keys: 12, think: 10ms..50ms }
  - session: { clients: 7, think: 50ms..300ms, requests: all }
  - watch: { clients: 2, requests: all }
  - watch: { clients: 1, prefix: lease/ }
  - lease: { clients: 3, ttl: 2, think: 20ms..200ms, requests: all }
  - lock: { clients: 3, names: 2, ttl: 1, think: 20ms..150ms, requests: all }
  - election: { clients: 3, ttl: 1, think: 20ms..150ms, requests: all }
  - membership: { clients: 2, requests: all }
  - hello: { clients: 3, think: 10ms..200ms }
duration: 10s
swarm:
  pick: 2..6
  extra_families: [http2]
  aimed: { every: 700ms..2s }
  short_runs: { share: 80%, duration: 3s..5s }
  fault_free: 30%
  vary: [timeouts, elections, latency, client-timeout, sticky, snapshots, load, workloads]
  conditions: [wan, idle, quorum-fault]
quorum_writes: { within: 8s }
liveness: { within: 20s }
sometimes:
  - leader-changed
  - node-restarted
  - snapshot-installed
  - member-added
  - member-removed
  - outcome-unknown
  - request-repeated
  - watch-event
  - watch-resumed
  - watch-compacted
  - lease-expired
  - lock-acquired
  - work-refused
