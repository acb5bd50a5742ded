format: 1
name: raftkv-ack-before-quorum
about: An isolated leader acknowledges writes that it cannot replicate.
bugs: [ack-before-quorum]
cluster: { nodes: 3 }
workloads:
  - mixed: { clients: 2, think: 50ms }
duration: 10s
faults:
  - every: 2s..4s
    partition: { isolate: leader, for: 1s..2s }
expect: { violation: linearizable, within_seeds: 50 }
