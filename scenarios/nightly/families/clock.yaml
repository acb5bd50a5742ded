# yaml-language-server: $schema=../../schema.json
format: 1
name: family-clock
about: Only faults of the `clock` family, on five nodes.
cluster: { nodes: 5, snapshot_every: 150 }
workloads:
  - register: { clients: 4, keys: 4, think: 2ms..30ms }
  - lease: { clients: 2 }
  - lock: { clients: 3, ttl: 1 }
duration: 10s
swarm: { pick: 1..4, families: [clock] }
liveness: { within: 15s }
sometimes: [lock-acquired, lease-expired]
