# yaml-language-server: $schema=../schema.json
# Several workloads can run together, each with its own clients. `rate` starts operations at a fixed
# rate (an open loop) instead of pausing after each response.
format: 1
name: 13-txn-hello
about: Multi-key transactions run alongside hello requests to every node.
cluster: { nodes: 3 }
workloads:
  - txn: { clients: 4, keys: 3, think: 5ms..20ms }
  - hello: { clients: 2, rate: 40/s }
duration: 10s
faults:
  - every: 2s..3s
    kill: { target: one, power_loss: true, restart_after: 300ms }
  - every: 2s..4s
    partition: { isolate: leader, links: all, for: 500ms..1500ms }
  - every: 2s..4s
    pause: { target: one, for: 300ms..1s }
liveness: { within: 10s }
sometimes: [leader-changed, outcome-unknown]
