format: 1
name: faults
about: The primary loses power, is partitioned and is paused while clients read and write.
cluster: { nodes: 3 }
workloads:
  - mixed: { clients: 3, think: 50ms }
duration: 20s
faults:
  - { at: 5s, kill: { target: n1, power_loss: true, restart_after: 1s } }
  - { at: 10s, partition: { isolate: leader, links: all, for: 2s } }
  - { at: 14s, pause: { target: leader, for: 1s } }
sometimes: [read-nothing]
# The example service has one primary, and does not replicate. Remove this if yours does.
allow_untested: [no-peer-messages]
