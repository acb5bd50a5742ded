# Replication RPCs have no deadline. If a follower loses power before it responds, the leader waits
# forever.
format: 1
name: rpc-without-deadline
about: Followers lose power while their responses are in flight.
bugs: [rpc-without-deadline]
cluster: { nodes: 3, network: { latency: 5ms..40ms } }
workloads:
  - kv: { clients: 5, keys: 4, think: 5ms }
duration: 10s
faults:
  - every: 1s..2s
    kill: { target: one-follower, power_loss: true, restart_after: 100ms..500ms }
liveness: { within: 10s }
expect: { violation: liveness, within_seeds: 100 }
