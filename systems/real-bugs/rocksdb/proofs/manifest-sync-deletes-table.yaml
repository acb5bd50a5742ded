format: 1
name: manifest-sync-deletes-table
about: The sync of the manifest fails after a flush.
cluster: { nodes: 1 }
workloads:
  - set: { clients: 2, think: 20ms }
liveness: { within: 10s }
duration: 2500ms
faults:
  - { at: 200ms, action: { name: flush } }
  - { at: 500ms, action: { name: flush } }
  - when: { event: before-sync, path: "db/MANIFEST-*" }
    within: 500ms..1s
    disk: { io-error: { target: subject, operations: [sync], once: true, for: 100ms } }
  - { at: 2s, kill: { target: n1, restart_after: 100ms } }
