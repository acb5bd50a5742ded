# yaml-language-server: $schema=../schema.json
# Jepsen, "etcd and Consul", 2014: a leader serves reads before it learns that it was deposed.
format: 1
name: stale-leader-reads
about: The leader is cut off from its peers, but not from its clients.
cluster: { nodes: 5 }
workloads:
  - register: { clients: 6, keys: 2, think: 10ms }
duration: 12s
faults:
  - every: 2s..4s
    partition: { isolate: leader, for: 1s..2s }
liveness: { within: 10s }
sometimes: [leader-changed, write-during-partition]
sensitivity: { with: { bugs: [stale-read] }, violation: linearizable, within_seeds: 20 }
