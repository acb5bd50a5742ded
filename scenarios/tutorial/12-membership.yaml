# yaml-language-server: $schema=../schema.json
# The faults `grow`, `shrink` and `replace` change the set of voters. The `membership` workload adds
# two administrators that make their own changes concurrently.
format: 1
name: 12-membership
about: The cluster changes its membership under load without losing data.
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 3, keys: 5, think: 10ms..30ms }
  - membership: { clients: 2 }
duration: 20s
faults:
  - at: 2s
    grow: {}
  - every: 5s..7s
    replace: { target: one }
    repeat: 2
  - between: 8s..12s
    shrink: { target: leader }
  - every: 3s..5s
    pause: { target: leader, for: 200ms..1s }
  - every: 4s..6s
    partition: { isolate: one, for: 500ms..2s }
  - every: 6s..9s
    kill: { target: one, power_loss: true, restart_after: 500ms..1s }
  - between: 3s..15s
    defragment: { target: all }
liveness: { within: 10s }
sometimes: [member-added, member-removed, leader-changed]
