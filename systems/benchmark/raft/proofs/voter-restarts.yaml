format: 1
name: voter-restarts
about: A voter restarts between the requests of two candidates.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 3, keys: 1, think: 100ms }
duration: 3s
faults:
  - at: 1s
    restart: { target: all }
  - at: 1s
    partition: { cut: [[n1, n2]], for: 1s }
  - when: { event: leader-changed, after: 0ms }
    partition: { isolate: subject, for: 600ms }
  - when: { event: leader-changed, after: 0ms }
    restart: { target: n3 }
