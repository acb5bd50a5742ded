# The leader lost power, and lost a write that its followers had acknowledged. It resumed its old term and reused the log ID.
# Messages: 2.45s..2.56s
format: 1
name: a-leader-that-never-left
about: With the defaults of openraft 0.10's alphas, one power loss on the leader gives two acknowledged writes the same log ID.
world_seed: 0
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
