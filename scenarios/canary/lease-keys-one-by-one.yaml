# A lease's keys are deleted one per revision instead of atomically.
format: 1
name: lease-keys-one-by-one
about: Clients attach keys to leases and watch for their deletion. No fault is needed.
bugs: [lease-keys-one-by-one]
cluster: { nodes: 3 }
workloads:
  - lease: { clients: 4, ttl: 2, think: 5ms..50ms }
  - watch: { clients: 2, prefix: lease/, duration: 1s..3s }
duration: 6s
liveness: { within: 10s }
expect: { violation: lease, within_seeds: 100 }
