format: 1
name: proof-08
about: The primary fails as it adds backups.
workloads:
  - set: { clients: 3, keys: 1, think: 150ms }
duration: 5s
faults:
  - at: 1s
    partition: { groups: [[leader, n1]], for: 1600ms }
  - when: { event: adding, after: 10ms }
    within: 2s..5s
    kill: { target: subject, restart_after: 2s }
