# yaml-language-server: $schema=../schema.json
# Clients campaign for leadership. The winner works until it resigns or its lease expires.
# The others wait for the next round, query the current leader or observe the election.
format: 1
name: 10-election
about: There is one leader at a time, in log order, and no client observes a stale leader.
cluster: { nodes: 5 }
workloads:
  - election: { clients: 5, ttl: 1 }
duration: 15s
faults:
  - every: 2s..4s
    kill: { target: leader, power_loss: true, restart_after: 200ms..1s }
  - every: 2s..4s
    partition: { isolate: one, links: all, for: 500ms..2s }
  - every: 1s..3s
    pause: { target: { clients: 1 }, for: 1s..3s }
  - every: 2s..4s
    pause: { target: one, for: 300ms..1500ms }
liveness: { within: 10s }
sometimes: [lock-acquired, work-refused, leader-changed]
