# A watch that falls behind drops events.
format: 1
name: watch-drops-slow
about: Paused nodes catch up and deliver many revisions to their watches at once.
bugs: [watch-drops-slow]
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 6, keys: 6, think: 5ms..15ms }
  - watch: { clients: 3, duration: 2s..4s }
duration: 8s
faults:
  - every: 1s..2s
    pause: { target: one, for: 300ms..800ms }
liveness: { within: 10s }
expect: { violation: watch, within_seeds: 100 }
