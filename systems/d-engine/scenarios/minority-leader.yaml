# Fails: see docs/findings/d-engine-stale-read/README.md.
format: 1
name: d-engine-minority-leader
about: The leader and one follower are cut off from the other three nodes.
system: generic
cluster: { nodes: 5 }
workloads:
  - register: { clients: 3, keys: 1, think: 100ms..200ms, mix: { read: 3, write: 1 } }
duration: 6s
faults:
  - { at: 2500ms, partition: { groups: [[leader, other]], for: 3500ms } }
sometimes: [leader-changed]
