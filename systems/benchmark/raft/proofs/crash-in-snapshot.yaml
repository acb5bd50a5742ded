format: 1
name: crash-in-snapshot
about: A node loses power during a snapshot.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 8, keys: 8, think: 1ms, mix: { add: 20, read: 1 } }
duration: 2s
faults:
  - when: { event: building, after: 5ms }
    repeat: 3
    disk: { lose-unsynced: { target: subject, restart_after: 50ms } }
