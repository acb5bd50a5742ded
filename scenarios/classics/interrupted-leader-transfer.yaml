# yaml-language-server: $schema=../schema.json
# A leader is deposed in the middle of a leadership transfer, and later leads again. It must then
# have forgotten the transfer, or it rejects every write (hashicorp/raft #696). A second transfer,
# after the target has been removed, must be rejected without an election.
format: 1
name: interrupted-leader-transfer
about: A transfer stalls because its target is down. The leader is deposed, and later leads again.
cluster: { nodes: 5 }
workloads:
  - register: { clients: 3, keys: 3, think: 20ms }
duration: 7500ms
faults:
  - at: 1500ms
    as: target
    kill: { target: one-follower }
  - at: 1510ms
    transfer-leader: { to: { as: target } }
  - at: 1600ms
    as: deposed
    partition: { isolate: leader, for: 1s }
  - at: 4s
    transfer-leader: { to: { as: deposed } }
  - at: 4500ms
    shrink: { target: { as: target } }
  - at: 5500ms
    transfer-leader: { to: { as: target } }
available: { max_gap: 3s }
never:
  - { event: election-started, after: 5500ms }
sometimes: [leader-changed]
# The first transfer is meant to stall, and the last to be rejected.
allow_untested: [transfer-leader/1, transfer-leader/3]
sensitivity: { with: { bugs: [follow-the-hint] }, violation: never, within_seeds: 20 }
