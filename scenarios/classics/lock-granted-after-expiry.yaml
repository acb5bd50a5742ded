# yaml-language-server: $schema=../schema.json
# Jepsen, "etcd 3.4.3", 2020: a lock is granted to a client whose lease has expired, so two clients
# hold it.
format: 1
name: lock-granted-after-expiry
about: Nodes are partitioned and waiting clients are paused for longer than the leases' TTL.
cluster: { nodes: 3 }
workloads:
  - lock: { clients: 6, ttl: 1, think: 10ms..200ms }
duration: 15s
faults:
  - every: 1s..2s
    partition: { isolate: one, for: 1500ms..3s }
  - every: 500ms..1500ms
    pause: { target: { clients: 2 }, for: 1s..2s }
liveness: { within: 10s }
sometimes: [lock-acquired]
sensitivity: { with: { bugs: [lock-after-expiry] }, violation: mutual-exclusion, within_seeds: 60 }
