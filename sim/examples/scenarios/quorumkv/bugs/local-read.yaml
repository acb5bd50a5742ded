format: 1
name: quorumkv-local-read
about: A node is cut off from the others, not from its clients, and answers reads from what it holds.
bugs: [local-read]
cluster: { nodes: 3 }
workloads:
  - mixed: { clients: 4, think: 20ms }
duration: 10s
faults:
  - every: 2s..4s
    partition: { isolate: one, for: 1s..2s }
expect: { violation: linearizable, within_seeds: 50 }
