format: 1
name: lost-write
about: "One write with fsync=true, and a power loss a second later."
seed: "1"
world_seed: 8467144129071614358
setup_seed: 0
system_file: seaweedfs
cluster: { nodes: 1 }
workloads:
  - { script: { clients: 1, ops: [{ client: 1, at: 0s, op: { key: k1, op: write, value: "1", workload: register } }] } }
duration: 1.5s
faults:
  - id: disk-lose-unsynced-1
    at: 1s
    disk: { lose-unsynced: { target: n1, restart_after: 10ms } }
liveness: { overtime: 180s }
