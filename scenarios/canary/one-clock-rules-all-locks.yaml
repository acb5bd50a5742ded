# The leader expires all leases by the wall clock of any member that forwards a keep-alive.
format: 1
name: one-clock-rules-all-locks
about: A follower's wall clock jumps forward while clients renew leases through all members.
bugs: [one-clock-rules-all-locks]
cluster: { nodes: 3 }
workloads:
  - lease: { clients: 4, ttl: 3 }
duration: 8s
faults:
  - every: 1s..2s
    clock: { jump: { target: one-follower, by: 5s..10s } }
liveness: { within: 10s }
expect: { violation: lease, within_seeds: 100 }
