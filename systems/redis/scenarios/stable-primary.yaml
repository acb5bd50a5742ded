format: 1
name: redis-stable-primary
about: Replicas and sentinels are cut off, stopped and lose power, while the primary keeps its role.
system: generic
workloads:
  - set: { clients: 2, keys: 1, think: 100ms..200ms }
duration: 6s
faults:
  - { between: 0s..2s, partition: { isolate: n2, for: 2s..3s } }
  - { between: 0s..4s, kill: { target: n3, power_loss: true, restart_after: 1s } }
  - { between: 0s..4s, stop: { target: n4, grace: 500ms, restart_after: 500ms } }
never: [failover]
sometimes: [background-save, node-restarted]
