# All leases run out while their clients are paused, and the leader is slow to propose the expiries.
# The clients then renew, while leadership moves away and back.
format: 1
name: swarm-late-expiry
about: Renewals and new terms overtake the expiry of many leases.
cluster: { nodes: [2, 2, 3] }
workloads:
  - lease: { clients: 16, ttl: 1, think: 100ms..300ms }
duration: 6s
faults:
  - at: 1s
    failpoint: { point: before-lease-end, target: all, action: delay, by: 1200ms..2s, times: 100, for: 5s }
  - { at: 1s, pause: { target: clients, for: 1500ms..2s } }
  - { every: 300ms..600ms, within: 3s..6s, transfer-leader: {} }
swarm:
  pick: 1..2
  kinds: [clock-jump, clock-skew, snapshot]
liveness: { within: 20s }
sometimes: [lease-expired, leader-changed, failpoint-hit]
