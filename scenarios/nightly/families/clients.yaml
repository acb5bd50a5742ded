# Clients crash, with or without power loss, and restart. The leader also crashes. A crashed
# client's pending operation has an unknown outcome, but within a session it is applied only once.
format: 1
name: clients
about: Clients and leaders are killed while requests are pending.
cluster: { nodes: 3 }
workloads:
  - session: { clients: 4, keys: 3, think: 5ms..40ms }
  - kv: { clients: 2, keys: 3 }
  - watch: { clients: 1 }
  - lock: { clients: 2, ttl: 1 }
duration: 10s
faults:
  - every: 300ms..900ms
    kill: { target: { clients: 2 }, restart_after: 0s..900ms }
  - every: 2s..4s
    kill: { target: { clients: 1 }, power_loss: true }
  - every: 2s..3s
    kill: { target: leader, restart_after: 100ms..300ms }
liveness: { within: 10s }
sometimes: [request-repeated, leader-changed, outcome-unknown]
