# A watch ignores its put and delete filters while it catches up.
format: 1
name: watch-catches-up-unfiltered
about: Watches are interrupted and resumed while clients write and delete keys.
bugs: [watch-catches-up-unfiltered]
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 4, keys: 4, think: 10ms, mix: { put: 4, delete: 2 } }
  - watch: { clients: 4, duration: 200ms..600ms }
duration: 6s
liveness: { within: 10s }
expect: { violation: watch, within_seeds: 100 }
