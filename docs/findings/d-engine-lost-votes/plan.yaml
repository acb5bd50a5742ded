format: 1
name: d-engine-forgotten-votes
seed: "11"
world_seed: 4457214757722633202
workloads:
  - { script: { clients: 2, ops: [{ client: 1, at: 3.05s, op: { put: { key: k1, value: 1 } } }] } }
duration: 4.1s
faults:
  - id: partition-1
    at: 3s
    partition: { isolate: leader, for: 400ms }
  - id: kill-1
    at: 3.3s
    kill: { target: [n1, n2, n3], restart_after: 500ms }
