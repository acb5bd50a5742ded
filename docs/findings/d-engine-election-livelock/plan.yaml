# Shrunk from `d-engine-longer-log`, seed 1: the violation is liveness/not-served.
# Original failure: c1 was not served within 10 s of the end of the faults at 3.000000s
# This plan fails with the timing seed in `world_seed` below; 5 of 20 other timing seeds fail too.
format: 1
name: d-engine-longer-log
seed: "1"
world_seed: 8467144129071614358
system: generic
system_file: d-engine
cluster: { nodes: 3 }
workloads:
  - { register: { clients: 1, keys: 1, think: 200ms, mix: { write: 1 }, seed: 1836436179268800184 } }
duration: 3s
faults:
  - id: partition-1
    at: 2s
    partition: { isolate: leader, for: 500ms }
  - id: kill-1
    at: 2.4s
    kill: { target: [n1, n2, n3], restart_after: 200ms }
checkers: [liveness]
