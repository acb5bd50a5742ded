# A transaction's comparison over a key range checks only the first key of the range.
format: 1
name: range-compare-first-key
about: Transactions compare ranges of keys.
bugs: [range-compare-first-key]
cluster: { nodes: 3 }
workloads:
  - txn: { clients: 4, keys: 6, think: 5ms, requests: all }
duration: 3s
expect: { violation: kv-api, within_seeds: 100 }
