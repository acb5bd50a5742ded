# The leader n1 is isolated. n2 and n3 elect a new leader, which accepts writes. Then both lose
# power and forget their votes. When n1 returns, they follow it in its old term and discard the
# acknowledged writes.
format: 1
name: raftkv-forgotten-vote
about: The first leader is isolated. The other nodes elect a new one, then lose power around the time it returns.
bugs: [forgotten-vote]
cluster: { nodes: 3 }
workloads:
  - mixed: { clients: 4, think: 20ms }
duration: 8s
faults:
  - between: 1s..2s
    partition: { isolate: n1, for: 2s..3s }
  - between: 3s..5s
    kill: { target: [n2, n3], power_loss: true, restart_after: 50ms..300ms }
expect: { violation: linearizable, within_seeds: 50 }
