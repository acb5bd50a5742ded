format: 1
name: faults
about: Clients read and write while a node is stopped, killed and paused, and then all nodes lose power.
system_file: @NAME@
@CLUSTER@workloads:
  - @WORKLOAD@
@TRANSACTIONS@duration: 15s
faults:
  - { at: 2s, stop: { target: one, grace: 1s, restart_after: 1s } }
@EARLY_PARTITION@  - { at: 6s, kill: { target: one, restart_after: 1s } }
  - { at: 9s, pause: { target: one, for: 1s } }
@PARTITION@@UNSEEN@  # The run ends with a restart, and @ENDING@.
  - { at: 14s, @POWER_LOSS@ }
