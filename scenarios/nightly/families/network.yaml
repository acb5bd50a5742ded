# yaml-language-server: $schema=../../schema.json
format: 1
name: family-network
about: Only faults of the `network` family, on five nodes.
cluster: { nodes: 5, snapshot_every: 150 }
workloads:
  - register: { clients: 4, keys: 4, think: 2ms..30ms }
  - watch: { clients: 2, prefix: k }
duration: 10s
swarm: { pick: 1..4, families: [network] }
liveness: { within: 15s }
sometimes: [leader-changed, write-during-partition]
