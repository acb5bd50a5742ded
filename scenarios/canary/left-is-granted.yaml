# LeaseTimeToLive returns the granted TTL instead of the remaining time.
format: 1
name: left-is-granted
about: Clients grant and renew leases, and query their remaining time.
bugs: [left-is-granted]
cluster: { nodes: 3 }
workloads:
  - lease: { clients: 4, ttl: 5, think: 20ms..200ms }
duration: 10s
faults:
  - every: 3s..5s
    partition: { isolate: one, for: 500ms..1500ms }
liveness: { within: 10s }
expect: { violation: lease, within_seeds: 100 }
