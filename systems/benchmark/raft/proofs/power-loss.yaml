format: 1
name: power-loss
about: All nodes lose power, and the leader returns last.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 4, keys: 2, think: 30ms }
duration: 3s
faults:
  - at: 1200ms
    disk: { lose-unsynced: { target: followers, restart_after: 20ms } }
  - at: 1200ms
    disk: { lose-unsynced: { target: leader, restart_after: 1500ms } }
