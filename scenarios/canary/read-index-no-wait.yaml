# A read is served before the applied index reaches the read index, so a new leader returns stale
# data.
format: 1
name: read-index-no-wait
about: Leadership is transferred repeatedly, and clients read from the new leader at once.
bugs: [read-index-no-wait]
cluster: { nodes: 3, disk: { sync: 2ms..20ms } }
workloads:
  - kv: { clients: 8, keys: 2, think: 1ms, mix: { get: 3, range: 2, put: 4 } }
duration: 10s
faults:
  - every: 300ms..900ms
    transfer-leader: {}
liveness: { within: 15s }
expect: { violation: linearizable, within_seeds: 100 }
