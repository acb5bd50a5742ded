# For `squall record` against a real etcd, which must pass. Uses all services at once, except
# compaction (see compaction.yaml).
format: 1
name: record-service
about: Keys, transactions, watches, leases, locks, elections, members and greetings.
cluster: { nodes: 3, snapshot_every: 200 }
workloads:
  - kv: { clients: 2, keys: 5, think: 10ms..40ms, mix: { get: 40, put: 30, delete: 10, txn: 30, range: 20, past: 10, delete-range: 6, reads: 14 } }
  - txn: { clients: 1, keys: 5, think: 20ms..60ms }
  - watch: { clients: 2, progress: false }
  - lease: { clients: 2 }
  - lock: { clients: 2, names: 1 }
  - election: { clients: 2 }
  - membership: { clients: 1 }
  - hello: { clients: 1, rate: 10/s }
duration: 10s
liveness: { within: 15s }
