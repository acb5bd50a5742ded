# A write was acknowledged before it was durable, and was lost in a power loss.
# Messages: 1.45s..1.51s
format: 1
name: lost-write
about: A write is acknowledged before it is durable, and then all nodes lose power.
seed: "1"
world_seed: 8467144129071614358
bugs: [ack-before-sync]
cluster: { nodes: 3, disk: { sync: 20ms..60ms } }
workloads:
  - { kv: { clients: 3, keys: 20, think: 10ms..30ms, mix: { put: 1 }, seed: 4799597780306940974 } }
duration: 2s
faults:
  - id: power-cut
    at: 1.5s
    kill: { target: [n1, n2, n3], power_loss: true, restart_after: 200ms }
expect: { violation: durable, within_seeds: 100 }
