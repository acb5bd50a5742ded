format: 1
name: read-before-commit
about: The followers do not learn that the last write is committed, and the next leader gets a read before its first entry is stored.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 4, keys: 1, think: 500ms, value_size: 600 }
steps:
  - { when: write-acknowledged }
  - { after: 300ms, id: lag, partition: { isolate: one-follower } }
  - { send: { op: write, through: leader, count: 4 } }
  - { after: 200ms, load: { idle: { for: 2s } } }
  - { after: 50ms, send: { op: write, through: leader } }
  - { when: { event: sent, request: /raft/MsgAppendResponse }, id: cut, partition: { isolate: leader, direction: from } }
  - { after: 50ms, end: lag }
  - { when: leader-elected, send: { op: read, through: subject } }
  - { after: 500ms }
liveness: { within: 5s, overtime: 0s }
