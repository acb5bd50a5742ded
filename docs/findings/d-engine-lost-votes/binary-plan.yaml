# Shrunk from `d-engine-kill-all`, seed 14: the violation is linearizable/no-order.
# Original failure: read k28 by c1 returned null, but no order of the operations allows that
# This plan fails with the timing seed in `world_seed` below; 4 of 20 other timing seeds fail too.
format: 1
name: d-engine-kill-all
seed: "14"
world_seed: 6257649724297545047
system: generic
system_file: d-engine
cluster: { nodes: 3 }
workloads:
  - { register: { clients: 4, keys: 50, think: 200ms..400ms, mix: { write: 1 }, seed: 3143277712305645308 } }
duration: 7s
faults:
  - id: partition-1
    as: first-leader
    at: 2s
    partition: { isolate: leader, for: 500ms }
  - id: kill-1
    at: 2.4s
    kill: { target: [n1, n2, n3], restart_after: 100ms }
  - id: pause-1
    at: 2.8s
    pause: { target: { as: first-leader }, for: 2.5s }
  - id: kill-2
    at: 6.5s
    kill: { target: leader }
liveness: { heal: quorum, within: 5s }
checkers: [linearizable, durable]
