format: 1
name: proof-14
about: Writes queue up behind a batch that fails.
clients: { timeout: 2s }
workloads:
  - set: { clients: 5, keys: 1, think: 100ms }
duration: 2s
faults:
  - at: 1s
    partition: { groups: [[leader, n1]], for: 1s }
