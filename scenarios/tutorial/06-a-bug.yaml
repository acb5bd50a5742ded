# yaml-language-server: $schema=../schema.json
# A planted bug: the log's conflicting suffix stays. It must be found, by the right checker.
#   cargo run --release -- run scenarios/tutorial/06-a-bug.yaml --seed 5 --keep
#   cargo run --release -- shrink reports/latest/06-a-bug/5
#   cargo run --release -- keep reports/latest/06-a-bug/5
format: 1
name: 06-a-bug
about: Writes on both sides of a partition leave logs that differ; truncating them is broken.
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
