# yaml-language-server: $schema=../schema.json
# `watch` does not write, so a `kv` workload supplies the changes. Watches are interrupted and
# resumed on other nodes, from their last revision or an earlier one, while nodes crash and old
# revisions are compacted.
format: 1
name: 07-watch
about: Watches deliver every change once and in order, even if the serving node fails.
cluster: { nodes: 3, snapshot_every: 200 }
workloads:
  - kv: { clients: 3, keys: 6, think: 10ms..30ms }
  - watch: { clients: 3, prefix: kv/, duration: 500ms..2s }
duration: 12s
faults:
  - every: 2s..4s
    kill: { target: one, power_loss: true, restart_after: 300ms..1s }
  - every: 2s..4s
    partition: { isolate: one, links: all, for: 500ms..1500ms }
  - every: 1s..3s
    pause: { target: one, for: 200ms..1s }
  - every: 3s..5s
    compact: { keep: 20 }
liveness: { within: 10s }
sometimes: [watch-event, watch-resumed, watch-compacted, leader-changed]
