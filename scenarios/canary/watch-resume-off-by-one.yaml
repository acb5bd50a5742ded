# A resumed watch starts one revision too late.
format: 1
name: watch-resume-off-by-one
about: Watches are interrupted and resumed. No fault is needed.
bugs: [watch-resume-off-by-one]
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 3, keys: 3, think: 5ms..15ms }
  - watch: { clients: 3, duration: 200ms..500ms }
duration: 4s
liveness: { within: 10s }
expect: { violation: watch, within_seeds: 100 }
