# Detects `ack-before-sync` from client operations alone: the final reads miss acknowledged writes.
format: 1
name: durable-ack-before-sync
about: All nodes lose power near the end of a write-only workload.
bugs: [ack-before-sync]
cluster: { nodes: 3, disk: { sync: 20ms..60ms } }
workloads:
  - kv: { clients: 5, keys: 40, think: 5ms, mix: { put: 1 } }
duration: 6s
faults:
  - between: 5s..6s
    kill: { target: all, power_loss: true, restart_after: 100ms }
liveness: { within: 10s }
expect: { violation: durable, within_seeds: 100 }
