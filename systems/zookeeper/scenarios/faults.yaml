format: 1
name: zookeeper-faults
about: The leader is cut off, and its successor is killed.
system: generic
cluster: { nodes: 3 }
workloads:
  - register: { clients: 2, keys: 2, think: 100ms }
duration: 8s
faults:
  - { at: 1s, partition: { isolate: leader, for: 3s } }
  - { at: 6s, kill: { target: leader, restart_after: 1s } }
sometimes: [leader-changed, node-restarted]
