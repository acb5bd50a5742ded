format: 1
name: postgresql-swarm
about: Random faults, checkpoints and table rewrites during serializable transactions.
system: generic
workloads:
  - list-append: { clients: 2, max_steps: 4, rotate_after: 20, think: 50ms..150ms, isolation: serializable }
duration: 6s
swarm: { pick: 1..3, fault_free: 30% }
sometimes: [node-restarted]
