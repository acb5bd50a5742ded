format: 1
name: d-engine-stale-read-of-five
seed: "1"
world_seed: 1
cluster: { nodes: 5 }
workloads:
  - script:
      clients: 5
      ops:
        - { client: 1, at: 6s, op: { put: { key: k1, value: 2 } } }
        - { client: 3, at: 7s, op: { get: { key: k1 } } }
        - { client: 4, at: 7s, op: { get: { key: k1 } } }
        - { client: 5, at: 7s, op: { get: { key: k1 } } }
duration: 10s
faults:
  - id: partition-1
    at: 3s
    partition: { groups: [[n5, n4], [n1, n2, n3]], for: 6s }
