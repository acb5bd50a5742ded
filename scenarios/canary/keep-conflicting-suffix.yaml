# A follower does not truncate log entries that conflict with the leader's, so an old leader's
# entries stay in its log.
format: 1
name: keep-conflicting-suffix
about: Writes on both sides of a partition make the logs diverge.
bugs: [keep-conflicting-suffix]
cluster: { nodes: 3 }
workloads:
  - register: { clients: 6, keys: 3, think: 5ms }
duration: 20s
faults:
  - every: 2s..4s
    partition: { isolate: leader, for: 1s..2s }
liveness: { within: 15s }
expect: { violation: raft, within_seeds: 100 }
