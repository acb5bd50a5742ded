# A keep-alive succeeds although the leader has already decided to expire the lease.
format: 1
name: renew-during-expiry
about: Clients renew their leases late, while the leader is slow to propose expiries.
bugs: [renew-during-expiry]
cluster: { nodes: 3 }
workloads:
  - lease: { clients: 6, ttl: 1 }
duration: 10s
faults:
  - at: 1s
    failpoint: { point: before-lease-end, target: all, action: delay, by: 700ms..1s, times: 100, for: 8s }
  - every: 2500ms..3s
    pause: { target: clients, for: 1500ms..2s }
liveness: { within: 15s }
expect: { violation: lease, within_seeds: 100 }
