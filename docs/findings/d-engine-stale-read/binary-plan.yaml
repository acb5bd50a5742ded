# Shrunk from `d-engine-minority-leader`, seed 2: the violation is linearizable/no-order.
# Original failure: read k1 by c1 returned 3001, but no order of the operations allows that
# This plan fails with the timing seed in `world_seed` below; 13 of 20 other timing seeds fail too.
format: 1
name: d-engine-minority-leader
seed: "2"
world_seed: 5808617378111329696
system: generic
system_file: d-engine
workloads:
  - { register: { clients: 3, keys: 1, think: 100ms..200ms, mix: { read: 3, write: 1 }, seed: 328759097716988683 } }
duration: 6s
faults:
  - id: partition-1
    at: 2.5s
    partition: { groups: [[leader, { other: 1 }]], for: 3.5s }
