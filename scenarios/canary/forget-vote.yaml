# A node grants its vote without saving it to disk, so after a restart it can vote again in the same
# term.
format: 1
name: forget-vote
about: Nodes lose power during elections.
bugs: [forget-vote]
cluster: { nodes: 3, network: { latency: 1ms..20ms } }
workloads:
  - register: { clients: 2, keys: 2, think: 50ms }
duration: 20s
faults:
  - every: 1s..3s
    kill: { target: leader, power_loss: true, restart_after: 300ms..1s }
  - every: 200ms..900ms
    kill: { target: one, power_loss: true, restart_after: 10ms..100ms }
liveness: { within: 15s }
expect: { violation: raft, within_seeds: 100 }
