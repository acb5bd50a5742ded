format: 1
name: vote-forgotten
about: A node restarts after its vote has elected a leader, and a node that missed that election campaigns in the same term.
cluster: { nodes: 3 }
workloads:
  - register: { clients: 2, think: 300ms }
steps:
  - { when: write-acknowledged, load: { idle: { for: 4s } } }
  - { id: away, as: old, after: 300ms, kill: { target: leader } }
  - { when: leader-elected, end: away, partition: { isolate: subject } }
  - { restart: { target: followers } }
  - { message: { drop: { request: /raft/MsgRequestPreVote, to: { as: old } } } }
  - { after: 1500ms }
liveness: { within: 5s, overtime: 0s }
