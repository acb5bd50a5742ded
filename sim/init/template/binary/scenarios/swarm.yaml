format: 1
name: swarm
about: Each seed draws its own faults.
cluster: { nodes: @NODES@ }
workloads:
  - register: { clients: 3, keys: 3, rotate_after: 20, think: 20ms..200ms }
duration: 12s
swarm:
  # Some kills are power losses.
  # Remove `kinds` to draw from every kind of fault, including disk errors and damage.
  kinds: [@KINDS@]
  pick: 2..4
@AIMED@  fault_free: 30%
  vary: [latency, client-timeout]
