# A candidate claims a longer log than it has, so a lagging node is elected and committed entries
# are lost.
format: 1
name: candidate-lies
about: A node that was partitioned starts an election when it reconnects.
bugs: [candidate-lies]
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 5, keys: 3, think: 5ms, mix: { put: 4, range: 1 } }
duration: 15s
faults:
  - every: 2s..3s
    partition: { isolate: one, for: 1s..2s }
  - every: 2s..3s
    kill: { target: leader, restart_after: 300ms..1s }
liveness: { within: 15s }
expect: { violation: raft, within_seeds: 100 }
