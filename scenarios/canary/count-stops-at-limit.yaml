# A range with a limit counts only the keys that it fetched, instead of all keys in the range.
format: 1
name: count-stops-at-limit
about: Clients read ranges with limits.
bugs: [count-stops-at-limit]
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 4, keys: 8, think: 5ms, requests: all, mix: { put: 1, range: 2 } }
duration: 3s
expect: { violation: kv-api, within_seeds: 100 }
