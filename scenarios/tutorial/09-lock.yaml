# yaml-language-server: $schema=../schema.json
# A client that is paused for longer than its lease still believes that it holds the lock when it
# resumes. Fencing rejects its writes. Set `fenced: false` to see the violation.
format: 1
name: 09-lock
about: Lock holders work one at a time, in the order of their fencing tokens.
cluster: { nodes: 3 }
workloads:
  - lock: { clients: 4, names: 1, ttl: 1 }
duration: 15s
faults:
  - every: 1s..2s
    pause: { target: { clients: 1 }, for: 1500ms..3s }
  - every: 3s..5s
    kill: { target: leader, power_loss: true, restart_after: 200ms..1s }
  - every: 3s..6s
    partition: { isolate: one, links: all, for: 500ms..2s }
liveness: { within: 10s }
sometimes: [lock-acquired, work-refused, leader-changed]
