format: 1
name: late-append-truncates
about: An append arrives after its successors, at a follower that has not learned that they are committed.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 4, keys: 1, think: 4s }
steps:
  - { when: write-acknowledged }
  - { after: 300ms, load: { idle: { for: 2s } } }
  - { after: 200ms, as: other, kill: { target: { follower: 1 } } }
  - { id: late, message: { duplicate: { request: /raft/MsgAppend, from: leader, count: 1 } } }
  - { send: { op: write, through: leader } }
  - { after: 5ms, send: { op: write, through: leader, count: 3 } }
  - { when: { event: sent, request: /raft/MsgAppendResponse }, end: late }
  - { after: 1s }
liveness: { within: 5s, overtime: 0s }
