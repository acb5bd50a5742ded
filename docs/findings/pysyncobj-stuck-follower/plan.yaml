format: 1
name: stuck-follower
about: "A deposed leader has a few uncommitted entries, and has missed more than one batch."
seed: "1"
world_seed: 8467144129071614358
setup_seed: 0
system_file: pysyncobj
failover: 4s
cluster: { nodes: 3 }
workloads:
  - { register: { clients: 3, keys: 1, think: 300ms, mix: { write: 1 }, value_size: 16KiB, seed: 1836436179268800184 } }
clients: { sticky: each }
duration: 7s
faults:
  - id: partition-1
    at: 1.5s
    partition: { isolate: leader, for: 5s }
