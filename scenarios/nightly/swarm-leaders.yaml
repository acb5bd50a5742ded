# The generated search, limited to the chains that replace a leader which still has work in flight.
format: 1
name: swarm-leaders
about: Leaders that are stalled, receive late responses or collect long uncommitted logs.
cluster: { nodes: 3, snapshot_every: 20, heartbeat: 200ms, election_timeout: 1s..2s, eager_elections: true }
workloads:
  - register: {}
calibration: auto
duration: 3m
swarm:
  chains: [stale-leader, stall, long-tail]
  feedback: true
  kinds: [kill, restart, pause, load-spike, load-idle, partition, delay, clock-jump, failpoint, disk-lose-unsynced]
liveness: { within: 20s }
sometimes: [leader-changed, snapshot-installed, log-truncated, failpoint-hit]
