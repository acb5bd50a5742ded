format: 1
name: raftkv-stale-read
about: A leader that is cut off from its peers, but not from clients, serves stale reads.
bugs: [stale-read]
cluster: { nodes: 3 }
workloads:
  - mixed: { clients: 4, think: 20ms }
duration: 10s
faults:
  - every: 2s..4s
    partition: { isolate: leader, for: 1s..2s }
expect: { violation: linearizable, within_seeds: 50 }
