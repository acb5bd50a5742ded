# yaml-language-server: $schema=../../schema.json
format: 1
name: family-admin
about: Only faults of the `admin` family, on five nodes.
cluster: { nodes: 5, snapshot_every: 150 }
workloads:
  - register: { clients: 4, keys: 4, think: 2ms..30ms }
  - txn: { clients: 3, keys: 5, think: 5ms..40ms }
duration: 10s
swarm: { pick: 1..4, families: [admin] }
liveness: { within: 15s }
sometimes: [leader-changed, snapshot-built]
