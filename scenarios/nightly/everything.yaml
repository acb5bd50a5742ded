# Every kind of fault. Each seed also chooses the cluster's size, timeouts and latencies, the number
# of clients and keys, and whether a minority stays down after the heal.
format: 1
name: everything
about: A swarm of all fault kinds on 3 to 7 nodes, with all workloads.
cluster: { nodes: 3, snapshot_every: 200 }
workloads:
  - register: { clients: 2, keys: 4, think: 10ms..60ms }
  - kv: { clients: 2, keys: 12, think: 10ms..60ms, requests: all, value_size: 0B..256KiB }
  - txn: { clients: 2, keys: 5, think: 10ms..60ms, requests: all }
  - watch: { clients: 2, requests: all }
  - lease: { clients: 2, ttl: 2, requests: all }
  - lock: { clients: 2, ttl: 1, requests: all }
  - election: { clients: 5, ttl: 1 }
  - membership: { clients: 2, requests: all }
duration: 10s
swarm:
  pick: 2..7
  extra_families: [http2]
  aimed: { every: 700ms..2s }
  short_runs: { share: 80%, duration: 3s..5s }
  fault_free: 30%
  vary: [size, timeouts, elections, latency, keys, clients, heal, client-timeout, sticky, snapshots, load, mix, value-size, workloads]
  conditions: [wan, idle, quorum-fault]
quorum_writes: { within: 12s }
liveness: { within: 20s }
sometimes:
  - leader-changed
  - node-restarted
  - snapshot-installed
  - disk-damaged
  - node-refused
  - failpoint-hit
  - member-added
  - lock-acquired
  - outcome-unknown
