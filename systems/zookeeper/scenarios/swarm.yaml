format: 1
name: zookeeper-swarm
about: Random faults during linearizable reads and writes.
system: generic
cluster: { nodes: 3 }
workloads:
  - register: { clients: 2, keys: 2, rotate_after: 10, think: 100ms..200ms }
duration: 8s
swarm: { pick: 1..3, fault_free: 30% }
sometimes: [leader-changed, node-restarted]
