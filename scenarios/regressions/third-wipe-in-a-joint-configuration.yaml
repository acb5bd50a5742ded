# Guards against a bug in the harness's damage budget. A third wipe leaves four of seven voters in
# the new configuration, but no majority in the old one.
format: 1
name: third-wipe-in-a-joint-configuration
about: Two of six voters are damaged while a seventh joins. A third must not be damaged.
seed: "1071"
world_seed: 9
cluster: { nodes: 6 }
workloads:
  - { register: { clients: 3, keys: 4, think: 50ms, seed: 7877429342468752683 } }
duration: 5s
faults:
  - id: wipe-1
    at: 1500ms
    wipe: { target: { follower: 1 }, restart_after: 100ms }
  - id: wipe-2
    at: 1500ms
    wipe: { target: { follower: 3 }, restart_after: 100ms }
  - id: grow-1
    at: 2s
    grow: {}
  # The learner and the joint configuration are applied, and only the leader has the final one.
  - id: wipe-3
    when: { event: membership-proposed, count: 3 }
    within: 2s..5s
    wipe: { target: subject, restart_after: 100ms }
liveness: { within: 20s }
