# Fails with --set sync_interval=2m: see docs/notes/nats-unsynced-writes/README.md.
format: 1
name: nats-power-loss
about: All three nodes lose power while a client publishes to a replicated stream.
system: generic
cluster: { nodes: 3 }
workloads:
  - set: { clients: 1, keys: 1, think: 100ms..200ms, mix: { add: 1 }, consistency: eventual }
duration: 3s
faults:
  - { at: 2500ms, kill: { target: all, power_loss: true, restart_after: 200ms } }
liveness: { within: 30s }
sometimes: [node-restarted]
