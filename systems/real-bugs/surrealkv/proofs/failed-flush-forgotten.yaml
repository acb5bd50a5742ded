format: 1
name: failed-flush-forgotten
about: A write of a flush fails, the next flush succeeds, and the server is killed.
cluster: { nodes: 1 }
workloads:
  - set: { clients: 1, think: 10ms, value_size: 1KiB, mix: { add: 1 } }
duration: 1s
liveness: { within: 3s, overtime: 0s }
faults:
  - when: { event: before-write, path: "db/sstables/*.sst" }
    disk: { io-error: { target: n1, operations: [write], once: true, for: 5ms } }
  - when: { event: after-remove, path: "db/wal/*.wal" }
    kill: { target: n1, restart_after: 10ms }
