# yaml-language-server: $schema=../schema.json
# Jepsen's ring partition: every node reaches a majority, but no two nodes reach the same one. No
# node is isolated, yet the nodes can disagree about the leader.
format: 1
name: majorities-ring
about: Each node reaches a different majority.
cluster: { nodes: 5 }
workloads:
  - register: { clients: 6, keys: 3, think: 10ms }
duration: 12s
faults:
  - every: 3s
    partition: { shape: majorities-ring, for: 2s }
liveness: { within: 10s }
sometimes: [write-during-partition]
sensitivity: { with: { bugs: [stale-read] }, violation: linearizable, within_seeds: 20 }
