# A leader lost its power, and with it a write that the others had acknowledged. It led on in its old term, and wrote another one in its place.
# Messages: 2.45s..2.56s
format: 1
name: a-leader-that-never-left
about: "One power loss of the leader, with openraft's defaults: two acknowledged writes get one place in the log."
world_seed: 22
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
