# Clients campaign, resign and observe through fixed nodes, one of which receives its entries late.
format: 1
name: swarm-elections
about: Every request of the Election service, with a node that lags.
cluster: { nodes: 3 }
workloads:
  - election: { clients: 6, ttl: 1 }
  - election: { clients: 5, requests: all }
clients: { sticky: each, timeout: 200ms }
duration: 5s
faults:
  - { at: 1s, message: { hold: { request: AppendEntries, to: one-follower, for: 3s..4s } } }
swarm:
  pick: 1..2
  kinds: [message-hold, message-drop, pause, partition, reset-connections]
  fault_free: 70%
liveness: { within: 20s }
sometimes: [lock-acquired]
