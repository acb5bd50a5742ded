# Each member has its own wait queue for a lock, so clients of different members can hold it at
# once.
format: 1
name: lock-per-member
about: Clients of different members compete for one lock. No fault is needed.
bugs: [lock-per-member]
cluster: { nodes: 3 }
workloads:
  - lock: { clients: 4, think: 10ms..50ms }
duration: 4s
liveness: { within: 10s }
expect: { violation: mutual-exclusion, within_seeds: 100 }
