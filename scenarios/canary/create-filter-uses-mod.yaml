# A range compares `max_create_revision` with each key's modification revision instead of its create
# revision.
format: 1
name: create-filter-uses-mod
about: Clients read ranges with revision filters while the keys are overwritten.
bugs: [create-filter-uses-mod]
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 4, keys: 8, think: 5ms, requests: all, mix: { put: 1, range: 2 } }
duration: 3s
expect: { violation: kv-api, within_seeds: 100 }
