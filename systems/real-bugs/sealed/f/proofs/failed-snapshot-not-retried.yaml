format: 1
name: failed-snapshot-not-retried
about: The first snapshot for a lagging follower is lost.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 3, think: 10ms, mix: { add: 1 } }
steps:
  - { when: write-acknowledged, id: down, kill: { target: one-follower } }
  - { when: snapshot-built }
  - { after: 100ms, end: down, load: { idle: { for: 2s } } }
  - { message: { drop: { request: /raft/MsgSnapshot, count: 1, for: 1s } } }
  - { after: 2s }
liveness: { within: 5s, overtime: 0s }
