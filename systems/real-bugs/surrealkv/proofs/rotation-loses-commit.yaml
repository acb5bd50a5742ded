format: 1
name: rotation-loses-commit
about: Concurrent commits continue while the log rotates, and the server is killed after each flush.
cluster: { nodes: 1 }
workloads:
  - set: { clients: 3, think: 0s..1ms, value_size: 1KiB, mix: { add: 1 } }
duration: 1s
liveness: { within: 3s, overtime: 0s }
faults:
  - when: { event: after-remove, path: "db/wal/*.wal", after: 5ms }
    repeat: 6
    kill: { target: n1, restart_after: 10ms }
