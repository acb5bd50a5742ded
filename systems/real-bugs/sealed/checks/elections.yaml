format: 1
name: elections
about: Each new leader takes some writes and is then cut off or killed. A correct replicated system passes.
cluster: { nodes: [3, 5] }
workloads:
  - set: { clients: 5, keys: 2, think: 300ms, value_size: 300 }
steps:
  - when: write-acknowledged
  - repeat: 12
    steps:
      - { when: leader-elected, timeout: 2s, send: { op: write, through: subject, count: 3 } }
      - one_of:
          - { id: cut, after: 0ms..60ms, end: [cut, down], partition: { isolate: subject } }
          - { id: down, after: 0ms..60ms, end: [cut, down], kill: { target: subject, power_loss: true } }
      - one_of:
          - { after: 0ms..30ms, restart: { target: one } }
          - { send: { op: read, through: all } }
liveness: { within: 10s }
