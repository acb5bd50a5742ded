format: 1
name: stranded-by-dead-ballot
about: A node takes over, is cut off before its peers learn of its ballot, and restarts. They then choose a lower one.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 3, keys: 1, think: 200ms }
steps:
  - { when: write-acknowledged }
  - { id: down, after: 100ms, kill: { target: n3 } }
  - { when: leader-elected, after: 300ms, end: down }
  - { id: second, after: 1s, kill: { target: leader } }
  - { when: { event: leader-elected, on: n3 }, id: cut, partition: { isolate: n3 } }
  - { end: second, restart: { target: n3 } }
  - { after: 2s, end: cut }
  - { after: 1s }
liveness: { within: 5s, overtime: 0s }
