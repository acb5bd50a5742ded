format: 1
name: log-collected-after-restart
about: Two nodes restart and make checkpoints while the third is isolated.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 3, think: 100ms, consistency: eventual, settle: 5s }
liveness: { within: 10s }
duration: 7s
faults:
  - { at: 500ms, partition: { isolate: n3, for: 6s } }
  - { at: 1s, kill: { target: [n1, n2], restart_after: 100ms } }
