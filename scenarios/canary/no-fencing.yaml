# Compares against a non-zero create revision always succeed, so fencing tokens have no effect.
format: 1
name: no-fencing
about: Lock holders are paused for longer than their leases' TTL, then continue to write.
bugs: [no-fencing]
cluster: { nodes: 3 }
workloads:
  - lock: { clients: 6, ttl: 1, think: 10ms..200ms }
duration: 15s
faults:
  - every: 500ms..1500ms
    pause: { target: { clients: 2 }, for: 1s..4s }
liveness: { within: 10s }
expect: { violation: mutual-exclusion, within_seeds: 100 }
