format: 1
name: rabbitmq-swarm
about: Random faults and elections while clients publish and consume.
system: generic
cluster: { nodes: 3 }
workloads:
  - queue: { clients: 2, think: 200ms..400ms, mix: { enqueue: 3, dequeue: 2 }, delivery: at-least-once, settle: 30s }
duration: 10s
swarm:
  pick: 1..3
  fault_free: 30%
  # One restart costs more than the rest of a run, so only `kill` restarts nodes.
  kinds: [partition, flap, delay, loss, reset-connections, pause, kill, clock-jump, disk-slow, action]
liveness: { within: 30s }
sometimes: [leader-changed, node-restarted]
