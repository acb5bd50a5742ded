format: 1
name: raftkv-swarm
about: A few random kinds of fault in each seed, from those that raftkv should tolerate. It has no checksums and no spare disks.
cluster: { nodes: [3, 5] }
workloads:
  - mixed: { clients: 5, think: 5ms..40ms }
duration: 15s
swarm:
  pick: 2..5
  kinds:
    - partition
    - delay
    - loss
    - bandwidth
    - reorder
    - corrupt
    - flap
    - reset-connections
    - refuse
    - kill
    - restart
    - pause
    - rolling-restart
    - crash-loop
    - clock-skew
    - clock-jump
    - clock-drift
    - clock-leap
    - disk-slow
    - disk-io-error
    - disk-lose-unsynced
    - disk-torn-write
liveness: { within: 20s }
sometimes: [leader-changed, node-restarted, write-during-partition, outcome-unknown]
