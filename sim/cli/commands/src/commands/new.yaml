# `squall list faults`, `workloads`, `targets`, `events` say what else there is.
format: 1
name: NAME
about: What must hold, and what goes wrong.
cluster: { nodes: 3 }
workloads:
  - WORKLOAD
duration: 15s
faults:
  # Again and again: WHO is cut off from its peers, not from its clients.
  - every: 3s..6s
    partition: { isolate: TARGET, for: 1s..2s }
  # Once, at a random moment: the plug of one node is pulled.
  - between: 4s..9s
    kill: { target: one, power_loss: true, restart_after: 500ms }
  # After something happened: the new leader stops for a while.
  - when: { event: leader-changed, count: 2, after: 100ms }
    pause: { target: subject, for: 1s }
liveness: { within: 10s }
sometimes: [leader-changed, write-during-partition]
