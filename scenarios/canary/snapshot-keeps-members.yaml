# Installing a snapshot keeps the node's old membership, so the node misses the membership changes
# that the snapshot covers.
format: 1
name: snapshot-keeps-members
about: A follower misses membership changes and catches up from a snapshot.
bugs: [snapshot-keeps-members]
cluster: { nodes: 3, snapshot_every: 20 }
workloads:
  - membership: { clients: 3, think: 50ms..200ms }
  - kv: { clients: 3, keys: 4, think: 10ms, mix: { put: 1 } }
clients: { sticky: each }
duration: 6s
faults:
  - every: 1500ms..2s
    partition: { isolate: one-follower, for: 1s }
liveness: { within: 15s }
expect: { violation: raft, within_seeds: 100 }
