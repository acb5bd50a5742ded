# An isolated leader served a stale read from its local state.
# Messages: 3.05s..3.2s
format: 1
name: stale-read
about: A leader is isolated from its peers but not from its clients, and serves reads from its local state.
seed: "5"
world_seed: 10
bugs: [retained-leader]
cluster: { nodes: 3 }
workloads:
  - { register: { clients: 3, keys: 1, think: 20ms..60ms, seed: 3451582660976802987 } }
duration: 4s
faults:
  - id: cut-off
    at: 2s
    partition: { isolate: leader, for: 1.5s }
expect: { violation: linearizable, within_seeds: 100 }
