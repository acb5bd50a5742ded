format: 1
name: first
about: A Raft cluster under partitions, crashes and pauses.
cluster: { nodes: 5 }
workloads:
  - register: { clients: 5, keys: 5, think: 10ms }
duration: 15s
faults:
  - every: 3s..6s
    partition: { isolate: leader, for: 1s..3s }
  - every: 4s..8s
    kill: { target: minority, power_loss: true, restart_after: 500ms..2s }
  - every: 5s..9s
    pause: { target: one, for: 500ms..2s }
liveness: { within: 15s }
sometimes: [leader-changed, node-restarted, write-during-partition, outcome-unknown]
