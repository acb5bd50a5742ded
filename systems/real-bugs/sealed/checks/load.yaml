format: 1
name: load
about: Bursts of large values meet slow links, full disks, clock faults and stalled threads. A correct replicated system passes.
cluster: { nodes: [3, 5] }
workloads:
  - register: { clients: 4, think: 50ms, value_size: 3000 }
  - set: { clients: 3, think: 50ms, value_size: 200, rotate_after: 50 }
duration: 6s
faults:
  - { every: 2s..3s, load: { spike: { times: 100, timeout: 50ms, for: 500ms } } }
  - { every: 2s..4s, bandwidth: { target: one, limit: 64KiB/s, for: 1s } }
  - { every: 2s..4s, loss: { target: all, rate: 20%, for: 1s } }
  - { every: 1s..3s, partition: { isolate: leader, for: 300ms..1500ms } }
  - { every: 1s..3s, message: { hold: { from: one, to: one, for: 100ms..1s } } }
  - { between: 1s..5s, disk: { full: { target: one, for: 500ms } } }
  - { between: 1s..5s, stop: { target: one, grace: 100ms, restart_after: 1s } }
  - { between: 1s..5s, clock: { drift: { target: one, rate: 10%, for: 1s } } }
  - { between: 1s..5s, preempt: { target: all, for: 500ms } }
liveness: { within: 10s }
