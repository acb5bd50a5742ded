format: 1
name: survey
about: Random faults that are aimed at nothing, with enough load for snapshots.
cluster: { nodes: 3 }
workloads:
  - register: { clients: 6, think: 30ms }
  - set: { clients: 4, think: 30ms }
clients: { timeout: 200ms }
duration: 8s
swarm:
  pick: 2..4
  kinds: [kill, disk-lose-unsynced, disk-torn-write, partition, pause, delay, disk-io-error, disk-full]
liveness: { within: 5s, overtime: 0s }
