# Shrunk from `sqlkv-faults`, seed 0: the violation is linearizable/no-order.
# Original failure: read k1 by c1 returned 6003, but no order of the operations allows that
# This plan fails with the timing seed in `world_seed` below; 19 of 20 other timing seeds fail too.
format: 1
name: sqlkv-faults
seed: "0"
world_seed: 6015368778505196800
system: generic
system_file: sqlkv
cluster: { nodes: 1 }
workloads:
  - script: { clients: 1, ops: [{ client: 1, at: 0s, op: { key: k1, op: write, value: "8003", workload: register } }] }
duration: 200ms
faults:
  - id: kill-2
    at: 100ms
    kill: { target: n1, power_loss: true }
