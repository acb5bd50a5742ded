# Shrunk from `d-engine-minority-leader`, seed 1: the violation is linearizable/no-order.
# Original failure: read k1 by c3 returned 2003, but no order of the operations allows that
# This plan fails with the timing seed in `world_seed` below; 6 of 20 other timing seeds fail too.
format: 1
name: d-engine-minority-leader
seed: "1"
world_seed: 8467144129071614358
system: generic
system_file: d-engine
workloads:
  - { register: { clients: 2, keys: 1, think: 100ms..200ms, mix: { read: 3, write: 1 }, seed: 1836436179268800184 } }
duration: 4.4s
faults:
  - id: partition-1
    at: 2.5s
    partition: { groups: [[leader, { other: 1 }]], for: 3.5s }
