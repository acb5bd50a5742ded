format: 1
name: long-stale-log
about: A deposed leader with a long log returns while its successor is down.
cluster: { nodes: 3 }
clients: { sticky: each, timeout: 100ms }
workloads:
  - set: { clients: 3, keys: 6, think: 50ms }
duration: 5s
faults:
  - at: 1s
    partition: { isolate: leader, for: 1500ms }
  - when: { event: leader-changed, after: 200ms }
    kill: { target: subject, restart_after: 3s }
