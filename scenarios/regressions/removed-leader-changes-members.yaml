# With openraft's debug assertions, n1 panicked with "Only leader is allowed to call
# update_effective_membership()".
format: 1
name: removed-leader-changes-members
about: A leader whose removal is committed must not propose another membership change.
seed: "8"
world_seed: 5304126110068485192
cluster: { nodes: 4 }
workloads:
  - { kv: { keys: 4, think: 5ms, seed: 4422501225806376336 } }
duration: 12s
faults:
  - id: grow-1
    at: 2s
    grow: {}
  - id: shrink-1
    at: 2s
    shrink: { target: { follower: 2 } }
  - id: partition-1
    at: 2.3s
    partition: { isolate: leader, for: 1.3s }
  - id: grow-2
    at: 4s
    grow: {}
  - id: shrink-2
    at: 4s
    shrink: { target: { follower: 2 } }
  - id: partition-2
    at: 4.6s
    partition: { isolate: leader, for: 1.3s }
  - id: grow-3
    at: 6s
    grow: {}
  - id: shrink-3
    at: 6s
    shrink: { target: { follower: 1 } }
  - id: partition-3
    at: 6.9s
    partition: { isolate: leader, for: 1.3s }
  - id: grow-4
    at: 8s
    grow: {}
  - id: shrink-4
    at: 8s
    shrink: { target: { follower: 3 } }
  - id: partition-4
    at: 9.2s
    partition: { isolate: leader, for: 1.3s }
  - id: grow-5
    at: 10s
    grow: {}
  - id: shrink-5
    at: 10s
    shrink: { target: { follower: 1 } }
  - id: partition-5
    at: 11.5s
    partition: { isolate: leader, for: 1.3s }
liveness: { within: 15s }
sometimes: [member-added, member-removed, leader-changed]
