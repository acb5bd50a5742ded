format: 1
name: failed-write-reuses-index
about: A write to the leader's log fails after the entry was sent, and a follower later becomes the leader.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 2, keys: 1, think: 30ms, mix: { add: 1 } }
duration: 4s
faults:
  - { at: 1500ms, as: first, disk: { io-error: { target: leader, operations: [write], once: true, for: 300ms } } }
  - { at: 2500ms, partition: { isolate: leader, for: 1500ms } }
  # Otherwise this node does not rejoin on the fixed release.
  - { at: 3900ms, restart: { target: { as: first } } }
liveness: { within: 10s }
