# A watch progress response is sent before all events up to its revision.
format: 1
name: watch-progress-overtakes
about: Watches request progress while they are still catching up. No fault is needed.
bugs: [watch-progress-overtakes]
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 6, keys: 3, think: 1ms, large: 60% }
  - watch: { clients: 6, duration: 200ms..500ms }
duration: 6s
liveness: { within: 10s }
expect: { violation: watch, within_seeds: 100 }
