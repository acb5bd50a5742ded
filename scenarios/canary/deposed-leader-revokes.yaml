# A re-elected leader keeps the lease deadlines from its earlier term, so it revokes leases that
# were renewed since.
format: 1
name: deposed-leader-revokes
about: Leadership moves back and forth while clients renew leases.
bugs: [deposed-leader-revokes]
cluster: { nodes: 3 }
workloads:
  - lease: { clients: 5, ttl: 3, think: 50ms..200ms }
duration: 15s
faults:
  - every: 700ms..1500ms
    transfer-leader: { to: one-follower }
liveness: { within: 10s }
expect: { violation: lease, within_seeds: 100 }
