# A keep-alive for an expired or revoked lease grants the lease again.
format: 1
name: lease-revives
about: Clients are paused for longer than their leases' TTL, then try to renew them.
bugs: [lease-revives]
cluster: { nodes: 3 }
workloads:
  - lease: { clients: 6, ttl: 2, think: 10ms..100ms }
duration: 12s
faults:
  - every: 1s..2s
    pause: { target: { clients: 2 }, for: 2s..4s }
liveness: { within: 10s }
expect: { violation: lease, within_seeds: 100 }
