# A resumed watch starts one revision too early and repeats events.
format: 1
name: watch-resume-repeats
about: Watches are interrupted and resumed. No fault is needed.
bugs: [watch-resume-repeats]
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 3, keys: 3, think: 5ms..15ms }
  - watch: { clients: 3, duration: 200ms..500ms }
duration: 4s
liveness: { within: 10s }
expect: { violation: watch, within_seeds: 100 }
