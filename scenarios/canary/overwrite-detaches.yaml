# Overwriting a key with the same lease detaches the key, so it outlives the lease.
format: 1
name: overwrite-detaches
about: Clients repeatedly overwrite keys that are attached to leases.
bugs: [overwrite-detaches]
cluster: { nodes: 3 }
workloads:
  - lease: { clients: 4, ttl: 2, think: 20ms..100ms }
duration: 6s
liveness: { within: 10s }
expect: { violation: lease, within_seeds: 100 }
