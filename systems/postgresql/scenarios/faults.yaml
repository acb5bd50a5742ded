format: 1
name: postgresql-faults
about: The primary is cut off from its standby, and later loses power.
system: generic
workloads:
  - list-append: { clients: 2, max_steps: 4, think: 100ms, isolation: serializable, settle: 1s }
duration: 5s
faults:
  - { at: 1s, partition: { isolate: n1, for: 1s } }
  - { at: 3s, kill: { target: n1, power_loss: true, restart_after: 500ms } }
sometimes: [node-restarted, write-during-partition]
