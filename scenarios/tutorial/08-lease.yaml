# yaml-language-server: $schema=../schema.json
# A lease lasts at least its TTL after the last renewal, even across leader changes. It may expire
# late. The `watch` workload verifies that all keys of a lease are deleted in one revision.
format: 1
name: 08-lease
about: Leases are renewed, abandoned and revoked while leaders change and are cut off.
cluster: { nodes: 3 }
workloads:
  - lease: { clients: 4, ttl: 3 }
  - watch: { clients: 1, prefix: lease/ }
duration: 15s
faults:
  - every: 3s..5s
    partition: { isolate: leader, for: 1s..3s }
  - every: 3s..5s
    kill: { target: leader, power_loss: true, restart_after: 200ms..1s }
  - every: 2s..4s
    pause: { target: leader, for: 500ms..2500ms }
liveness: { within: 10s }
sometimes: [lease-expired, leader-changed, watch-event]
