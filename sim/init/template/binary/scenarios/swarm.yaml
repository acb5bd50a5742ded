format: 1
name: swarm
about: Each seed draws its own faults.
cluster: { nodes: @NODES@ }
workloads:
  - register: { clients: 3, keys: 3, think: 20ms..200ms }
duration: 12s
swarm:
  # Remove `kinds` to draw from every kind of fault, including disk errors and damage.
  kinds: [@KINDS@]
  aimed: { every: 1s..3s }
  short_runs: { share: 75%, duration: 4s..6s }
  fault_free: 40%
  vary: [latency, client-timeout]
sometimes: [node-restarted]
