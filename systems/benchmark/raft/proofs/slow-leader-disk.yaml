format: 1
name: slow-leader-disk
about: The only follower with the latest entries is down when the leader loses them.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 6, keys: 2, think: 50ms }
duration: 3s
faults:
  - at: 1s
    kill: { target: { follower: 1 }, restart_after: 500ms }
  - at: 1s
    disk: { slow: { target: leader, latency: 500ms, for: 420ms } }
  - at: 1400ms
    kill: { target: { follower: 2 }, restart_after: 1500ms }
  - at: 1400ms
    disk: { lose-unsynced: { target: leader, restart_after: 50ms } }
