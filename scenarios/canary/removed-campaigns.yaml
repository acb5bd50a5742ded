# A removed member keeps running and starts elections, which force each leader to step down.
format: 1
name: removed-campaigns
about: A follower is removed. No other fault is needed.
bugs: [removed-campaigns]
cluster: { nodes: 4 }
workloads:
  - kv: { clients: 4, keys: 4, think: 10ms..50ms }
duration: 15s
faults:
  - at: 2s
    shrink: { target: one-follower }
available: { max_gap: 1s }
liveness: { within: 15s }
expect: { violation: available, within_seeds: 100 }
