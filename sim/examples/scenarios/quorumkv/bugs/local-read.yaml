format: 1
name: quorumkv-local-read
about: A node that is cut off from its peers, but not from clients, serves stale reads.
bugs: [local-read]
cluster: { nodes: 3 }
workloads:
  - mixed: { clients: 4, think: 20ms }
duration: 10s
faults:
  - every: 2s..4s
    partition: { isolate: one, for: 1s..2s }
expect: { violation: linearizable, within_seeds: 50 }
