format: 1
name: stores-swarm
about: Each seed aims its own load and faults at the store.
system: generic
workloads: all
calibration: auto
duration: 10m
swarm:
  chains: all
  feedback: true
  kinds: [kill, restart, stop, pause, partition, delay, loss, reset-connections, disk-lose-unsynced]
