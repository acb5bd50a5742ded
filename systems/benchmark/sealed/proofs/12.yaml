format: 1
name: proof-12
about: Updates are retried, and a backup later takes over.
workloads:
  - set: { clients: 3, keys: 1, think: 50ms }
duration: 3s
faults:
  - every: 100ms
    within: 800ms..1400ms
    reset-connections: { target: leader }
  - at: 1400ms
    kill: { target: leader, restart_after: 1600ms }
