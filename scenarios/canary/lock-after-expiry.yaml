# A lock is granted to a client whose lease expired while it waited.
format: 1
name: lock-after-expiry
about: Nodes with waiting lock requests are partitioned for longer than the leases' TTL.
bugs: [lock-after-expiry]
cluster: { nodes: 3 }
workloads:
  - lock: { clients: 6, ttl: 1, think: 10ms..200ms }
duration: 15s
faults:
  - every: 1s..2s
    partition: { isolate: one, for: 1500ms..3s }
  - every: 500ms..1500ms
    pause: { target: { clients: 2 }, for: 1s..2s }
liveness: { within: 10s }
expect: { violation: mutual-exclusion, within_seeds: 100 }
