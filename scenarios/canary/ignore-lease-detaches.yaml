# A put with `ignore_lease` detaches the key from its lease instead of keeping the lease.
format: 1
name: ignore-lease-detaches
about: Clients overwrite keys that have leases.
bugs: [ignore-lease-detaches]
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 4, keys: 3, think: 5ms, requests: all, mix: { put: 3, get: 1, range: 1 } }
duration: 3s
expect: { violation: kv-api, within_seeds: 100 }
