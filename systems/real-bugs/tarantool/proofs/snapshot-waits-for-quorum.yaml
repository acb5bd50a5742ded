format: 1
name: snapshot-waits-for-quorum
about: A node restarts after a checkpoint.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 3, think: 50ms, consistency: eventual, settle: 5s }
liveness: { within: 10s }
duration: 1500ms
faults:
  - { at: 500ms, action: { name: checkpoint, target: n2 } }
  - { at: 1s, kill: { target: n2, restart_after: 100ms } }
