# Leases expire by the wall clock instead of the monotonic clock.
format: 1
name: lease-by-wall-clock
about: Wall clocks jump while clients renew leases. No lease may expire early.
bugs: [lease-by-wall-clock]
cluster: { nodes: 3 }
workloads:
  - lease: { clients: 4, ttl: 3 }
duration: 8s
faults:
  - every: 1s..2s
    clock: { jump: { target: all, by: -10s..10s } }
liveness: { within: 10s }
expect: { violation: lease, within_seeds: 100 }
