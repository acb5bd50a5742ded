format: 1
name: leader-restore
about: The followers commit entries that the leader has not synced, and the leader loses power.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 3, think: 30ms }
duration: 3s
faults:
  - { at: 1s, disk: { slow: { target: leader, latency: 100ms, for: 300ms } } }
  - { at: 1250ms, disk: { lose-unsynced: { target: leader, restart_after: 50ms } } }
  - { at: 2500ms, kill: { target: leader, restart_after: 2s } }
liveness: { within: 10s }
