format: 1
name: proof-02
about: The view service loses power.
workloads:
  - set: { clients: 3, keys: 1, think: 150ms }
duration: 2s
faults:
  - at: 1s
    disk: { lose-unsynced: { target: n1, restart_after: 50ms } }
