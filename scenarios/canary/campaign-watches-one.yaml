# A candidate is elected as soon as its predecessor leaves, even if earlier candidates remain.
format: 1
name: campaign-watches-one
about: Waiting candidates lose their leases while another client is the leader.
bugs: [campaign-watches-one]
cluster: { nodes: 3 }
workloads:
  - election: { clients: 6, ttl: 1, think: 20ms..200ms }
duration: 15s
faults:
  - every: 500ms..1500ms
    pause: { target: { clients: 2 }, for: 1s..2500ms }
liveness: { within: 10s }
expect: { violation: mutual-exclusion, within_seeds: 100 }
