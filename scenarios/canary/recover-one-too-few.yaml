# Recovery discards the last log entry as if it were torn, even if the node had acknowledged it.
format: 1
name: recover-one-too-few
about: Nodes are killed and restarted while clients write.
bugs: [recover-one-too-few]
cluster: { nodes: 3 }
workloads:
  - register: { clients: 3, keys: 2, think: 10ms..50ms }
duration: 10s
faults:
  - every: 1s..3s
    kill: { target: one, restart_after: 100ms..500ms }
liveness: { within: 10s }
expect: { violation: raft, within_seeds: 100 }
