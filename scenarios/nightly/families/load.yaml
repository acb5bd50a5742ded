# yaml-language-server: $schema=../../schema.json
format: 1
name: family-load
about: Only faults of the `load` family, on five nodes.
cluster: { nodes: 5, snapshot_every: 150 }
workloads:
  - register: { clients: 4, keys: 4, think: 2ms..30ms }
  - kv: { clients: 3, keys: 6, rate: 60/s }
duration: 10s
swarm: { pick: 1..4, families: [load] }
liveness: { within: 15s }
sometimes: [snapshot-built]
