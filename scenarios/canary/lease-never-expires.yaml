# Every expiry check resets all leases to their full TTL, so none ever expires.
format: 1
name: lease-never-expires
about: Abandoned leases must eventually expire. No fault is needed.
bugs: [lease-never-expires]
cluster: { nodes: 3 }
workloads:
  - lease: { clients: 4, ttl: 2 }
duration: 5s
liveness: { within: 10s }
expect: { violation: lease, within_seeds: 100 }
