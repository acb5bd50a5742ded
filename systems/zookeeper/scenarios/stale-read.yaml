# Fails with --set reads=local.
format: 1
name: zookeeper-stale-read
about: Followers are cut off too briefly to notice, while their clients read.
system: generic
cluster: { nodes: 3 }
workloads:
  - register: { clients: 3, keys: 1, mix: { read: 4, write: 1 }, think: 50ms }
duration: 4s
faults:
  - { every: 1s, partition: { isolate: one-follower, for: 500ms } }
sometimes: [write-during-partition]
