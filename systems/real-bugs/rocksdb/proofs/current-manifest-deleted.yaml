format: 1
name: current-manifest-deleted
about: The sync of the directory fails after CURRENT is replaced.
cluster: { nodes: 1 }
workloads:
  - set: { clients: 2, think: 20ms }
liveness: { within: 10s }
duration: 1500ms
faults:
  - { at: 500ms, kill: { target: n1, restart_after: 100ms } }
  - when: { event: after-rename, path: db/CURRENT, during: recovery }
    disk: { io-error: { target: subject, operations: [sync], once: true, for: 100ms } }
