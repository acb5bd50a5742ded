# Fails with system.yaml, and passes with sync-always.yaml: see docs/findings/nats-unsynced-writes/README.md.
format: 1
name: nats-power-loss
about: All three nodes lose power while a client publishes to a replicated stream.
system: generic
cluster: { nodes: 3 }
workloads:
  - set: { clients: 1, keys: 1, think: 100ms..200ms, mix: { add: 1 }, consistency: eventual }
duration: 5s
faults:
  - { at: 4500ms, kill: { target: all, power_loss: true, restart_after: 200ms } }
liveness: { within: 30s }
sometimes: [node-restarted]
