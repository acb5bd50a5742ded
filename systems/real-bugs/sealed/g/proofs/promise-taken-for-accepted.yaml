format: 1
name: promise-taken-for-accepted
about: A lagging node is killed as it becomes the leader, and the other has not learned that its last entry is decided.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 4, keys: 1, think: 200ms }
steps:
  - { when: write-acknowledged }
  - { id: lag, after: 100ms, partition: { isolate: n2 } }
  - { after: 1s, load: { idle: { for: 1s } } }
  - { after: 200ms, send: { op: write, through: n3 } }
  - { when: { event: after-sync, on: n1 }, partition: { isolate: n3, direction: from } }
  - { after: 100ms, end: lag, kill: { target: n3 } }
  - { when: { event: leader-elected, on: n2 }, restart: { target: n2 } }
  - { after: 3s, send: { op: read, through: all } }
  - { after: 300ms }
liveness: { within: 5s, overtime: 0s }
