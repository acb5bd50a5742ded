format: 1
name: rabbitmq-swarm
about: Random faults and elections while clients publish and consume.
seed: "17"
world_seed: 531163055550561276
setup_seed: 0
system: generic
system_file: rabbitmq
failover: 3s
params: { publisher_confirms: "on" }
cluster: { nodes: 3 }
workloads:
  - queue:
      clients: 2
      think: 200ms..400ms
      mix: { enqueue: 3, dequeue: 2 }
      delivery: at-least-once
      settle: 30s
      seed: 3898871409774649113
duration: 10s
faults:
  - id: kill-1
    at: 1069.485ms
    kill: { target: leader, power_loss: true, restart_after: 56.627ms }
  - id: kill-2
    at: 2531.961ms
    kill: { target: [n1, n2, n3], restart_after: 101.723ms }
  - id: kill-3
    at: 3178.58ms
    kill: { target: n1, power_loss: true, restart_after: 2836.849ms }
  - id: reset-connections-1
    at: 4103.355ms
    reset-connections: { target: n3 }
  - id: kill-4
    at: 6016.429ms
    kill: { target: n3, power_loss: true, restart_after: 800.256ms }
  - id: kill-5
    at: 6817.685ms
    kill: { target: n2, power_loss: true, restart_after: 710.567ms }
  - id: kill-6
    at: 7529.252ms
    kill: { target: c1, power_loss: true, restart_after: 3.118ms }
  - id: reset-connections-2
    at: 8261.055ms
    reset-connections: { target: c2 }
  - id: kill-7
    at: 8597.85ms
    kill: { target: n1, restart_after: 696.937ms }
  - id: kill-8
    at: 9295.787ms
    kill: { target: n3, restart_after: 818.825ms }
liveness: { within: 30s }
sometimes: [leader-changed, node-restarted]
