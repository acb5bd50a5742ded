# A watch on a single key also receives events for keys with that prefix.
format: 1
name: watch-key-as-prefix
about: Clients watch single keys while others write longer keys with the same prefix.
bugs: [watch-key-as-prefix]
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 4, keys: 40, think: 10ms, mix: { put: 4, delete: 2 } }
  - watch: { clients: 4, duration: 200ms..600ms }
duration: 6s
liveness: { within: 10s }
expect: { violation: watch, within_seeds: 100 }
