# Linearizable reads are served from local state, so a follower or a deposed leader returns stale
# data.
format: 1
name: stale-read
about: The leader is cut off from its peers, but not from its clients.
bugs: [stale-read]
cluster: { nodes: 3 }
workloads:
  - register: { clients: 4, keys: 2, think: 10ms }
duration: 15s
faults:
  - every: 2s..4s
    partition: { isolate: leader, for: 1s..2s }
liveness: { within: 15s }
expect: { violation: linearizable, within_seeds: 100 }
