format: 1
name: proof-04
about: A primary without backups is killed during a checkpoint.
workloads:
  - set: { clients: 3, keys: 2, think: 20ms }
duration: 4s
faults:
  - at: 500ms
    partition: { groups: [[leader, n1]], for: 3500ms }
  - when: { event: journal-full, after: 3ms }
    restart: { target: subject }
    repeat: 3
