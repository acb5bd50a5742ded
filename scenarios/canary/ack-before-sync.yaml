# Appends are acknowledged before they are synced, so a power loss on a majority loses acknowledged
# writes.
format: 1
name: ack-before-sync
about: Disks are slow, and a majority of the nodes loses power.
bugs: [ack-before-sync]
cluster: { nodes: 3, disk: { sync: 20ms..60ms } }
workloads:
  - register: { clients: 5, keys: 3, think: 5ms }
duration: 20s
faults:
  - every: 2s..4s
    kill: { target: majority, power_loss: true, restart_after: 200ms..1s }
liveness: { within: 15s }
expect: { violation: raft, within_seeds: 100 }
