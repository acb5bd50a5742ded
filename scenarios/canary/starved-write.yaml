# The leader delays forwarded writes until no other writes arrive, so they starve under steady load.
format: 1
name: starved-write
about: Clients write through all members. No fault is needed.
bugs: [starved-write]
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 9, keys: 6, think: 5ms..40ms }
duration: 2s
liveness: { within: 15s }
latency_bound: { within: 3s }
expect: { violation: prompt, within_seeds: 100 }
