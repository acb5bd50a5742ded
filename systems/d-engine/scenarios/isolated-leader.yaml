format: 1
name: d-engine-isolated-leader
about: The leader alone is cut off, so it receives no responses that it could mistake for a quorum.
system: generic
cluster: { nodes: 5 }
workloads:
  - register: { clients: 3, keys: 1, think: 100ms..200ms, mix: { read: 3, write: 1 } }
duration: 6s
faults:
  - { at: 2500ms, partition: { isolate: leader, for: 3500ms } }
sometimes: [leader-changed]
