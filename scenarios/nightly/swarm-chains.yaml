# The same chains that search an unfamiliar service. Each seed draws the load, too.
format: 1
name: swarm-chains
about: Chains of faults that are aimed at syncs, replies, elections and failovers.
cluster: { nodes: [3, 5], snapshot_every: 100 }
workloads:
  - kv: {}
  - session: {}
  - watch: { clients: 2 }
duration: 30s
swarm:
  chains: all
  feedback: true
  kinds: [kill, restart, stop, pause, load-spike, load-idle, partition, delay, loss, reset-connections,
          clock-jump, clock-drift, disk-slow, disk-io-error, disk-lose-unsynced, disk-torn-write]
  vary: [workloads, elections]
liveness: { within: 20s }
sometimes: [leader-changed, node-restarted, snapshot-installed, log-truncated]
