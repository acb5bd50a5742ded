# Passes with system.yaml, and fails with planted-bug.yaml: see docs/notes/sqlkv-unsynced-commits/README.md.
format: 1
name: sqlkv-faults
about: Partitions, pauses, stops and kills of single nodes, and a power loss of all.
system: generic
cluster: { nodes: 3 }
workloads:
  - register: { clients: 3, keys: 3, think: 50ms..150ms }
duration: 4s
faults:
  - { every: 1s..3s, partition: { isolate: one, for: 200ms..1s } }
  - { every: 1s..3s, pause: { target: one, for: 100ms..500ms } }
  - { every: 1s..3s, kill: { target: one, restart_after: 100ms..500ms } }
  - { between: 1s..3s, stop: { target: one, grace: 500ms, restart_after: 100ms } }
  - { between: 1s..3s, kill: { target: all, power_loss: true, restart_after: 200ms } }
sometimes: [node-restarted, write-during-partition]
