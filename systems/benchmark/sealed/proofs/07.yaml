format: 1
name: proof-07
about: The primary fails after it has dropped its backups.
workloads:
  - set: { clients: 3, keys: 1, think: 150ms }
duration: 4s
faults:
  - at: 1s
    as: old
    pause: { target: leader, for: 1ms }
  - at: 1s
    partition: { groups: [[leader, n1]], for: 1600ms }
  - at: 2500ms
    kill: { target: { as: old }, restart_after: 1500ms }
