# The generated search, limited to nodes that catch up. Large values make their snapshots take time.
format: 1
name: swarm-catch-up
about: Crashes, outages and transfers of leadership while a node receives a large snapshot.
cluster: { nodes: 3, snapshot_every: 20, heartbeat: 200ms, election_timeout: 1s..2s, eager_elections: true }
workloads:
  - register: { keys: 16, value_size: 12KiB..16KiB }
calibration: auto
duration: 3m
swarm:
  chains: [lagging-node]
  feedback: true
  kinds: [kill, restart, pause, load-spike, load-idle, partition, bandwidth, reset-connections, transfer-leader,
          disk-lose-unsynced]
liveness: { within: 20s }
sometimes: [leader-changed, snapshot-installed]
