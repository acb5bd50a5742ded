# The default scenario of `squall bench simulator`.
format: 1
name: bench-world
about: Five nodes, five closed-loop clients, a partition or a kill every 5 to 10 seconds.
cluster: { nodes: 5, heartbeat: 100ms, election_timeout: 300ms..600ms, network: { latency: 1ms..10ms }, disk: { sync: 2ms } }
workloads:
  - register: { clients: 5, keys: 10, think: 10ms }
duration: 60s
faults:
  - every: 10s..20s
    partition: { isolate: one, for: 2s..4s }
  - every: 10s..20s
    kill: { target: one, power_loss: true, restart_after: 1s..3s }
liveness: { within: 15s }
