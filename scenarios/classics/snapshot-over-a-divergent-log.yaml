# yaml-language-server: $schema=../schema.json
# A deposed leader has uncommitted entries where the new leader's snapshot ends. It must discard
# them, or it rejects every later append (hashicorp/raft #697).
format: 1
name: snapshot-over-a-divergent-log
about: A deposed leader with uncommitted entries receives a snapshot that ends among them.
cluster: { nodes: 3, snapshot_every: 20 }
workloads:
  - register: { clients: 20, keys: 3, think: 20ms..400ms, mix: { put: 3, get: 1 } }
duration: 6s
faults:
  - every: 2s
    partition: { isolate: leader, for: 900ms..1400ms }
  - when: { event: leader-changed, after: 10ms..200ms }
    repeat: 3
    snapshot: { target: subject }
sometimes: [snapshot-installed, log-truncated]
sensitivity: { with: { bugs: [keep-conflicting-suffix] }, violation: raft, within_seeds: 20 }
