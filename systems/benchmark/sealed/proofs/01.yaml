format: 1
name: proof-01
about: All replicas lose power, and a backup takes over.
workloads:
  - set: { clients: 3, keys: 1, think: 150ms }
duration: 3s
faults:
  - at: 1200ms
    disk: { lose-unsynced: { target: leader, restart_after: 1700ms } }
  - at: 1210ms
    disk: { lose-unsynced: { target: { role: replica }, restart_after: 50ms } }
