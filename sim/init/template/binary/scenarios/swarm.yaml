format: 1
name: swarm
about: Each seed aims its own load and faults at the service.
system_file: @NAME@
@CLUSTER@# Each seed draws the settings that this file omits (see docs/guides/search.md).
workloads: all
calibration: auto
# An upper limit. Most runs are much shorter.
duration: 10m
swarm:
  chains: all
  # A sweep avoids the seeds that would probably only repeat a failure.
  feedback: true
  # Remove the faults that your service need not survive. None of these damages synced data.
  # Without the last two, crashes are plain kills and never power losses.
  kinds: [kill, restart, stop, pause, preempt, action, load-spike, load-idle,
          @KINDS@delay, loss, reset-connections, clock-jump, clock-skew,
          disk-slow, disk-full, disk-io-error, disk-lose-unsynced, disk-torn-write]
@SIZES@  fault_free: 30%
