format: 1
name: network
about: Partitions, delays, resets and pauses overlap. A correct replicated system passes.
cluster: { nodes: 3 }
workloads:
  - register: { clients: 3, think: 60ms }
  - set: { clients: 2, think: 60ms }
duration: 10s
faults:
  - { every: 1s..2500ms, partition: { isolate: leader, for: 300ms..2s } }
  - { every: 2s..4s, partition: { isolate: one, direction: from, for: 300ms..2s } }
  - { every: 2s..4s, partition: { shape: bridge, for: 1s..2s } }
  - { every: 1s..4s, reorder: { target: one, by: 0s..700ms, for: 1s } }
  - { every: 1s..3s, reset-connections: { target: one } }
  - { every: 2s..4s, pause: { target: one, for: 100ms..1500ms } }
  - { every: 1s..3s, message: { duplicate: { request: any, from: leader, to: one-follower, count: 1, for: 100ms..1s } } }
liveness: { within: 10s }
