# A watch from a future revision starts at the current revision, so it delivers earlier events than
# requested.
format: 1
name: future-watch-starts-now
about: Watches start at future revisions while clients write.
bugs: [future-watch-starts-now]
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 3, keys: 4, think: 10ms }
  - watch: { clients: 4, duration: 200ms..800ms, requests: all }
duration: 4s
expect: { violation: watch, within_seeds: 100 }
