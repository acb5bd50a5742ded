# For more options, see `squall list faults`, `workloads`, `targets` and `events`.
format: 1
name: @NAME@
about: Describe the property to test and the faults to inject.
@SYSTEM@cluster: { nodes: 3 }
workloads:
  - @WORKLOAD@
duration: 15s
faults:
  # Repeatedly: @VICTIM@ is cut off from its peers, but not from its clients.
  - every: 3s..6s
    partition: { isolate: @TARGET@, for: 1s..2s }
  # Once, at a random time: one node loses power.
  - between: 4s..9s
    kill: { target: one, power_loss: true, restart_after: 500ms }
  # After an event: the second elected leader is paused.
  - when: { event: leader-changed, count: 2, after: 100ms }
    pause: { target: subject, for: 1s }
sometimes: [leader-changed, write-during-partition]
