format: 1
name: mongodb-swarm
about: Random faults and step-downs during writes and linearizable reads.
system: generic
cluster: { nodes: 3 }
workloads:
  - set: { clients: 2, think: 100ms..300ms }
duration: 8s
swarm: { pick: 1..3, fault_free: 30% }
liveness: { within: 30s }
sometimes: [leader-changed, node-restarted]
