# yaml-language-server: $schema=../schema.json
# One administrator adds a member while another removes one, and the leader is partitioned (Ongaro,
# "bug in single-server membership changes", raft-dev, 2015). Joint consensus must apply one change
# at a time.
format: 1
name: two-admins
about: Members join and leave at the same time, while leaders are cut off.
cluster: { nodes: 4 }
workloads:
  - kv: { clients: 5, keys: 4, think: 5ms }
duration: 12s
faults:
  - every: 2s
    grow: { nodes: 1 }
  - every: 2s
    shrink: { target: one-follower }
  - every: 2300ms
    partition: { isolate: leader, for: 1300ms }
liveness: { within: 15s }
sometimes: [member-added, member-removed, leader-changed]
sensitivity: { with: { bugs: [keep-conflicting-suffix] }, violation: raft, within_seeds: 30 }
