# yaml-language-server: $schema=../../schema.json
# The values are large enough to fill the flow-control windows.
format: 1
name: family-http2
about: Only faults of the `http2` family, on five nodes.
cluster: { nodes: 5, snapshot_every: 150 }
workloads:
  - kv: { clients: 4, keys: 4, think: 2ms..30ms, large: 20% }
  - session: { clients: 2 }
  - watch: { clients: 3 }
  - lock: { clients: 2, ttl: 1 }
duration: 10s
swarm: { pick: 1..4, families: [http2] }
liveness: { within: 15s }
sometimes: [outcome-unknown, request-repeated, watch-resumed]
