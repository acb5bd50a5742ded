# A watch that resumes on a member with no other watches replays all retained history.
format: 1
name: monitor-starts-over
about: A single watch moves from member to member. No fault is needed.
bugs: [monitor-starts-over]
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 3, keys: 3, think: 5ms..15ms }
  - watch: { clients: 1, duration: 200ms..500ms }
duration: 4s
liveness: { within: 10s }
expect: { violation: watch, within_seeds: 100 }
