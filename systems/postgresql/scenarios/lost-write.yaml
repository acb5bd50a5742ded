# Fails with --set synchronous_commit=off.
format: 1
name: postgresql-lost-write
about: The primary loses power just after a commit. The partition is harmless, so shrinking removes it.
system: generic
workloads:
  - list-append: { clients: 1, mix: { append: 1 }, think: 20ms, isolation: serializable, settle: 1s }
duration: 1500ms
faults:
  - { at: 200ms, partition: { isolate: n1, for: 500ms } }
  - { between: 1s..1200ms, kill: { target: n1, power_loss: true, restart_after: 200ms } }
sometimes: [node-restarted]
