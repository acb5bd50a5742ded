# yaml-language-server: $schema=../../schema.json
# The leader appends a membership change and is cut off at once. Its peers elect a new leader, which
# truncates the change. Every node that had adopted it must revert to the previous membership.
format: 1
name: membership-truncated
about: Leaders are cut off just as they propose a membership change.
cluster: { nodes: [3, 5], snapshot_every: 150 }
workloads:
  - kv: { clients: 3, keys: 4, think: 5ms..40ms }
  - membership: { clients: 2, think: 100ms..600ms }
duration: 12s
faults:
  - when: { event: membership-proposed, count: 3 }
    repeat: 4
    partition: { isolate: subject, for: 1s..2s }
  - every: 2s..5s
    kill: { target: leader, power_loss: true, restart_after: 200ms..1s }
liveness: { within: 20s }
sometimes: [membership-truncated, leader-changed, node-restarted]
