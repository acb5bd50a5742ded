# yaml-language-server: $schema=../schema.json
# Figure 8 of the Raft paper, without its order of leaders. Rounds draw slow links and small batches,
# so a leader that is cut off soon after its win has spread only some of its old entries.
format: 1
name: a-churn-of-leaders
about: Each new leader is cut off at a random depth of its term, and then takes writes.
cluster: { nodes: 3 }
workloads: [register: { clients: 10, think: 2s }]
steps:
  - when: write-acknowledged
  - repeat: 16
    steps:
      - when: leader-elected
      - one_of: [after: 0ms, after: 50ms..400ms]
      - { id: cut, end: cut, partition: { isolate: subject } }
      - send: { op: write, through: subject, count: 10 }
sensitivity: { with: { bugs: [commit-old-term] }, violation: raft, within_seeds: 10 }
