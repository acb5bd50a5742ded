# Fails with --set publisher_confirms=off.
format: 1
name: rabbitmq-lost-message
about: A node receives messages while it is cut off, and then loses power.
system: generic
cluster: { nodes: 3 }
clients: { sticky: n2 }
workloads:
  - queue: { clients: 1, think: 200ms, mix: { enqueue: 1 }, delivery: at-least-once }
duration: 4s
faults:
  - { at: 1s, partition: { isolate: n2, for: 2s } }
  - { at: 2500ms, kill: { target: n2, power_loss: true, restart_after: 1s } }
liveness: { within: 30s }
sometimes: [node-restarted]
