# Every group keeps its leader and its quorum. The moves need the link between two of the leaders.
format: 1
name: split-leaders-stay
about: With one link cut, a moving shard stays frozen, although the other shards are served.
bugs: [split-leaders-stay]
cluster: { nodes: 3, shards: 2 }
workloads:
  - register: { clients: 3, keys: 1, think: 100ms, mix: { put: 1 } }
  - kv: { clients: 1, keys: 1, think: 300ms, mix: { put: 1 } }
duration: 21s
faults:
  - { at: 9s, partition: { cut: [[leader, { leader_of: 2 }]], for: 12s } }
  - { at: 9100ms, move-shard: { key: k1, to: 2 } }
quorum_writes: { within: 4s }
expect: { violation: quorum-progress, within_seeds: 5 }
