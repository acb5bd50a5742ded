# n1 leads, and is cut off. n2 and n3 vote for one of them, who serves writes. Then both lose their power, and their votes with it: when n1 is
# back, which leads since before all that, they follow it, and throw away what was acknowledged meanwhile.
format: 1
name: raftkv-forgotten-vote
about: The first leader is cut off; who elected another one meanwhile loses its power when it comes back.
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
