# In a cluster of five, a leader that is cut off with one follower treats that follower's response
# as a majority.
format: 1
name: d-engine-stale-read-of-five
about: A leader and one follower are cut off from the other three nodes, but keep serving linearizable reads.
cluster: { nodes: 5 }
workloads:
  - mixed: { clients: 5, think: 20ms }
duration: 10s
faults:
  - every: 2s..4s
    partition: { groups: [[n1, n2], [n3, n4, n5]], for: 1500ms..2500ms }
  - every: 2s..4s
    partition: { groups: [[n1, n3], [n2, n4, n5]], for: 1500ms..2500ms }
  - every: 2s..4s
    partition: { groups: [[n4, n5], [n1, n2, n3]], for: 1500ms..2500ms }
expect: { violation: linearizable, within_seeds: 50 }
# A power loss in the exam would fail for another reason.
exam: [quorum]
