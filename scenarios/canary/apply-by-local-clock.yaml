# A node skips some puts depending on its local clock, so replicas diverge.
format: 1
name: apply-by-local-clock
about: Clients write keys. No fault is needed.
bugs: [apply-by-local-clock]
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 3, keys: 3, think: 20ms }
duration: 3s
liveness: { within: 10s }
expect: { violation: replicas-equal, within_seeds: 100 }
