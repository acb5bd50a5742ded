format: 1
name: a-leader-that-never-left
world_seed: 4722337262518217980
bugs: [leader-restore]
cluster: { nodes: 3, disk: { sync: 20ms..60ms } }
workloads:
  - { kv: { clients: 5, keys: 6, think: 5ms..40ms, seed: 5134787336761307034 } }
duration: 2187.402ms
faults:
  - id: power
    at: 2087.402ms
    disk: { torn-write: { target: leader, restart_after: 828.207ms } }
liveness: { within: 20s }
