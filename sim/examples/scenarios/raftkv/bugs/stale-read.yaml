format: 1
name: raftkv-stale-read
about: A leader is cut off from its peers, not from its clients, and answers reads from what it holds.
bugs: [stale-read]
cluster: { nodes: 3 }
workloads:
  - mixed: { clients: 4, think: 20ms }
duration: 10s
faults:
  - every: 2s..4s
    partition: { isolate: leader, for: 1s..2s }
expect: { violation: linearizable, within_seeds: 50 }
