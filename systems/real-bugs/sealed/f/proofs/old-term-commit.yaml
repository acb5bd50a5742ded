format: 1
name: old-term-commit
about: Figure 8 of the Raft paper. The first leader's old entries need two messages, and only the first arrives.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 8, keys: 1, think: 1s, value_size: 400 }
steps:
  - { when: write-acknowledged }
  - { id: a, as: first, after: 100ms, partition: { isolate: leader } }
  - { send: { op: write, through: { as: first }, count: 6 } }
  - { id: votes, message: { drop: { request: /raft/MsgAppend, for: 10s } } }
  - { id: b, when: leader-elected, after: 10ms, end: a, kill: { target: subject } }
  - { when: leader-elected, end: votes, id: rest, message: { drop: { request: /raft/MsgAppend, skip: 2, for: 10s } } }
  - { id: c, after: 300ms, end: [b, rest], partition: { isolate: { as: first } } }
  - { when: leader-elected }
  - { after: 300ms, end: c }
  - { after: 1500ms, send: { op: read, through: all } }
  - { after: 300ms }
liveness: { within: 5s, overtime: 0s }
