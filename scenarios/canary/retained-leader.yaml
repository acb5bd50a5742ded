# A leader serves reads without confirming that it still leads, even after losing its quorum.
format: 1
name: retained-leader
about: The leader is cut off from its peers, but not from its clients.
bugs: [retained-leader]
cluster: { nodes: 3 }
workloads:
  - register: { clients: 6, keys: 2, think: 10ms..50ms }
duration: 15s
faults:
  - every: 3s..5s
    partition: { isolate: leader, for: 2s..4s }
liveness: { within: 15s }
expect: { violation: linearizable, within_seeds: 100 }
