format: 1
name: proof-03
about: Writes fail for a moment, and the replicas restart.
workloads:
  - set: { clients: 3, keys: 1, think: 150ms }
duration: 2s
faults:
  - at: 1s
    disk: { io-error: { target: { role: replica }, operations: [write], for: 300ms } }
  - at: 1500ms
    restart: { target: { role: replica } }
