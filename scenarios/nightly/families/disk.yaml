# yaml-language-server: $schema=../../schema.json
format: 1
name: family-disk
about: Only faults of the `disk` family, on five nodes.
cluster: { nodes: 5, snapshot_every: 150 }
workloads:
  - register: { clients: 4, keys: 4, think: 2ms..30ms }
  - kv: { clients: 3, keys: 6, think: 2ms..20ms, large: 40% }
duration: 10s
swarm: { pick: 2..5, families: [disk] }
liveness: { within: 15s }
sometimes: [node-restarted, disk-damaged, node-refused, space-exceeded]
