# A lease expiry from an earlier term is applied in a later term, which had reset the lease's TTL.
format: 1
name: expiry-outlives-term
about: A lease's expiry is delayed while leadership moves to another node and back.
bugs: [expiry-outlives-term]
cluster: { nodes: 3 }
workloads:
  - lease: { clients: 8, ttl: 2, think: 20ms..100ms }
duration: 15s
faults:
  - at: 1s
    failpoint: { point: before-lease-end, target: all, action: delay, by: 1s..3s, times: 100, for: 13s }
  - every: 1s..2s
    transfer-leader: {}
liveness: { within: 10s }
expect: { violation: lease, within_seeds: 100 }
