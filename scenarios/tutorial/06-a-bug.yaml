# yaml-language-server: $schema=../schema.json
# A planted bug: a follower does not truncate a conflicting log suffix. The `raft` checker must
# detect it.
#   squall run scenarios/tutorial/06-a-bug.yaml --seed 17 --save
#   squall shrink reports/latest/06-a-bug/17
#   squall keep reports/latest/06-a-bug/17
format: 1
name: 06-a-bug
about: Writes on both sides of a partition make the logs diverge, and log truncation is broken.
bugs: [keep-conflicting-suffix]
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 5, keys: 4, think: 5ms }
duration: 10s
faults:
  - every: 2s..3s
    partition: { isolate: leader, for: 2s }
liveness: { within: 10s }
expect: { violation: raft, within_seeds: 50 }
