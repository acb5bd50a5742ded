# Fails with --set write_concern=1.
format: 1
name: mongodb-rollback
about: The primary accepts writes while it is cut off, and rolls them back when it rejoins.
system: generic
cluster: { nodes: 3 }
workloads:
  - set: { clients: 1, mix: { add: 1 }, think: 200ms }
duration: 6s
faults:
  - { at: 1s, partition: { isolate: leader, for: 3s } }
sometimes: [rollback]
