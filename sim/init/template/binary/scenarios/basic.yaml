format: 1
name: basic
about: A quick check of the setup, with one power loss. faults.yaml and swarm.yaml test much more.
system_file: @NAME@
@CLUSTER@workloads:
  - @WORKLOAD@
duration: 1s
faults:
  # The test is frozen during this restart, so it notices only the writes that are lost.
  - { at: 0s, restart: { target: all, power_loss: true, unseen: true, after_responses: 1 } }
