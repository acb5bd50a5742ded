format: 1
name: leftover-log-file
about: A node is killed while it creates a log file.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 3, think: 100ms, consistency: eventual, settle: 5s }
liveness: { within: 10s }
duration: 4s
faults:
  - when: { event: before-rename, path: "wal/*" }
    kill: { target: subject, restart_after: 100ms }
