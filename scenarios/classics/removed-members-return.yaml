# yaml-language-server: $schema=../schema.json
# The leader commits its own removal and must step down cleanly (KAFKA-17608). A removed member
# that restarts with its old data must not disturb the cluster (Raft thesis 4.2.3).
format: 1
name: removed-members-return
about: The leader is removed and a follower is replaced. Both later restart with their old data.
cluster: { nodes: 4 }
workloads:
  - kv: { clients: 4, keys: 4, think: 20ms }
duration: 8s
faults:
  - at: 1500ms
    shrink: { target: leader, return_after: 3500ms }
  - at: 3500ms
    replace: { target: one-follower, return_after: 2s }
never:
  - { event: leader-changed, after: 5s }
sometimes: [member-removed, leader-changed, node-restarted]
sensitivity: { with: { bugs: [removed-campaigns] }, violation: never, within_seeds: 20 }
