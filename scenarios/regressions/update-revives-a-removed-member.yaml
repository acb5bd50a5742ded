# openraft adds a node whose address is set, so the update must check for the member on each attempt.
format: 1
name: update-revives-a-removed-member
about: A member update that waited for a concurrent removal added the member again.
seed: "1"
world_seed: 8467144129071614358
cluster: { nodes: 3, disk: { sync: 5ms..15ms } }
workloads:
  - { membership: { clients: 4, think: 1ms..20ms, requests: all, seed: 2144201075833285281 } }
duration: 3s
