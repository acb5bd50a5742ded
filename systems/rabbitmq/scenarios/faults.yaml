format: 1
name: rabbitmq-faults
about: The queue's leader is cut off until another node has replaced it.
system: generic
cluster: { nodes: 3 }
workloads:
  - queue: { clients: 2, think: 200ms, mix: { enqueue: 3, dequeue: 2 }, delivery: at-least-once, settle: 30s }
duration: 6s
faults:
  - { at: 1s, partition: { isolate: leader, for: 4s } }
liveness: { within: 30s }
sometimes: [leader-changed]
