# The violation is no-panic/thread-crash.
format: 1
name: power-loss
seed: "13"
world_seed: 3602088349785984597
setup_seed: 0
system_file: persy
cluster: { nodes: 1 }
workloads:
  - { register: { clients: 1, think: 100ms, seed: 6979961974077870303 } }
duration: 700ms
faults:
  - id: kill-2
    at: 221ms
    kill: { target: n1, power_loss: true }
liveness: { overtime: 180s }
