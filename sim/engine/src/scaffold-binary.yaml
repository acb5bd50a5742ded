# For more options, see `squall list faults`, `workloads`, `targets` and `events`.
format: 1
name: @NAME@
about: Describe the property to test and the faults to inject.
system_file: @SYSTEM@
@CLUSTER@workloads:
  - @WORKLOAD@
duration: 15s
faults:
  # Repeatedly: one node is paused.
  - every: 3s..6s
    pause: { target: one, for: 500ms..1s }
  # Once, at a random time: one node loses power.
  - between: 4s..9s
    kill: { target: one, power_loss: true, restart_after: 500ms }
