format: 1
name: d-engine-swarm
about: A few random kinds of fault in each seed, except disk errors and power loss, which d-engine does not claim to tolerate.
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
    - restart
    - pause
    - clock-skew
    - clock-jump
    - clock-drift
    - clock-leap
    - disk-slow
liveness: { within: 20s }
sometimes: [leader-changed, node-restarted, write-during-partition, outcome-unknown]
