# Leases, locks and elections expire all the time, while the leader is slow to propose each expiry,
# clients stall, and leadership moves.
format: 1
name: swarm-expiry
about: Late renewals and changes of leader while leases expire.
cluster: { nodes: 3 }
workloads:
  - lease: { clients: 8, ttl: 2, think: 20ms..200ms }
  - lease: { clients: 6, ttl: 1 }
  - lock: { clients: 3, ttl: 1, think: 20ms..200ms }
duration: 10s
faults:
  - at: 1s
    failpoint: { point: before-lease-end, target: all, action: delay, by: 500ms..3s, times: 100, for: 9s }
  - every: 2s..4s
    pause: { target: clients, for: 500ms..2s }
  - every: 700ms..2s
    transfer-leader: {}
swarm:
  kinds: [kill, pause, partition, clock-jump]
  aimed: { every: 2s..4s }
  fault_free: 60%
  vary: [elections, client-timeout]
liveness: { within: 20s }
sometimes: [lease-expired, leader-changed, failpoint-hit]
