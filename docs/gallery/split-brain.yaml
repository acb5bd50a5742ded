# A node lost its vote in a power loss, so one term had two leaders.
# Messages: 0.6s..0.8s
format: 1
name: split-brain
about: A node loses its vote in a power loss and votes again, so one term has two leaders.
seed: "224"
world_seed: 4
bugs: [forget-vote]
cluster: { nodes: 3, network: { latency: 1ms..20ms } }
workloads:
  - { register: { clients: 2, keys: 1, think: 50ms, seed: 1215308966020966535 } }
duration: 1.5s
faults:
  - id: kill-1
    at: 307.402ms
    kill: { target: n2, power_loss: true, restart_after: 11.9ms }
  - id: kill-2
    at: 492.366ms
    kill: { target: leader, power_loss: true, restart_after: 865.925ms }
  - id: kill-3
    at: 507.606ms
    kill: { target: n1, power_loss: true, restart_after: 13.096ms }
  - id: kill-4
    at: 678.377ms
    kill: { target: n3, power_loss: true, restart_after: 28.766ms }
  - id: kill-5
    at: 838.293ms
    kill: { target: n1, power_loss: true, restart_after: 29.407ms }
  - id: kill-6
    at: 1185.588ms
    kill: { target: n3, power_loss: true, restart_after: 19.725ms }
  - id: kill-7
    at: 1359.291ms
    kill: { target: leader, power_loss: true, restart_after: 305.528ms }
  - id: kill-8
    at: 1467.866ms
    kill: { target: n2, power_loss: true, restart_after: 17.97ms }
expect: { violation: raft, within_seeds: 100 }
