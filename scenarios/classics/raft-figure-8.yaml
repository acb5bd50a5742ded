# yaml-language-server: $schema=../schema.json
# Ongaro and Ousterhout, "In Search of an Understandable Consensus Algorithm", figure 8: successive
# leaders fail with partially replicated entries. Entries that conflict with a later leader's log
# must be removed, and committed entries must survive.
format: 1
name: raft-figure-8
about: Successive leaders are cut off or lose power while only a minority has their entries.
cluster: { nodes: 5 }
workloads:
  - kv: { clients: 6, keys: 3, think: 5ms }
duration: 12s
faults:
  - every: 1500ms
    partition: { isolate: leader, for: 700ms }
  - when: { event: leader-changed, after: 30ms }
    repeat: 12
    kill: { target: subject, power_loss: true, restart_after: 400ms }
liveness: { within: 10s }
sometimes: [leader-changed, log-truncated]
sensitivity: { with: { bugs: [keep-conflicting-suffix] }, violation: raft, within_seeds: 20 }
