# yaml-language-server: $schema=../schema.json
# Each node has a wall clock, which may jump, and a monotonic clock, which may run fast or slow.
# Correctness must not depend on the wall clock. Drift of the monotonic clock may make a lease
# expire late, but never early.
format: 1
name: 14-clocks
about: Leases and locks stay correct while every node's clocks are wrong.
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 2, keys: 4, think: 10ms..30ms }
  - lease: { clients: 3, ttl: 3 }
  - lock: { clients: 3, ttl: 1 }
duration: 15s
faults:
  - every: 1s..3s
    clock: { jump: { target: one, by: -1h..1h } }
  - every: 2s..4s
    clock: { drift: { target: all, rate: -10%..10%, for: 1s..3s } }
  - every: 3s..5s
    clock: { strobe: { target: leader, by: 2s, period: 20ms, for: 500ms..2s } }
  - every: 4s..6s
    clock: { skew: { target: minority, by: -10s..10s, for: 1s..3s } }
  - every: 5s..7s
    clock: { leap: { target: one, by: 100ms..2s } }
  - every: 3s..6s
    pause: { target: leader, for: 300ms..1500ms }
liveness: { within: 10s }
sometimes: [lease-expired, lock-acquired, leader-changed]
