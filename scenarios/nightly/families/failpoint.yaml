# yaml-language-server: $schema=../../schema.json
format: 1
name: family-failpoint
about: Only faults of the `failpoint` family, on five nodes.
cluster: { nodes: 5, snapshot_every: 150 }
workloads:
  - register: { clients: 4, keys: 4, think: 2ms..30ms }
  - kv: { clients: 3, keys: 6, think: 5ms..40ms }
  - watch: { clients: 1 }
duration: 10s
swarm: { pick: 1..4, families: [failpoint] }
liveness: { within: 15s }
sometimes: [failpoint-hit, node-restarted]
