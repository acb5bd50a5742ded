# A leader receives nothing for about as long as it takes to replace it, and then first receives the
# responses to its last entries. Clients stay with their nodes, so some keep using the old leader.
format: 1
name: swarm-late-responses
about: Responses to entries reach a replaced leader before any message of the new term.
cluster: { nodes: 3, eager_elections: true }
workloads:
  - register: { clients: 3, keys: 1, think: 50ms..200ms, mix: { put: 1 } }
  - register: { clients: 3, keys: 1, think: 20ms..100ms, mix: { get: 1 } }
clients: { sticky: each, timeout: 250ms }
duration: 3s
faults:
  - { at: 1s, as: old, message: { hold: { response: Append, to: leader, for: 900ms..1800ms } } }
  - { at: 1200ms, message: { hold: { from: followers, to: { as: old }, for: 1700ms } } }
  - { at: 1200ms, message: { hold: { from: { as: old }, to: followers, for: 1700ms } } }
swarm:
  pick: 1..2
  kinds: [message-delay, message-drop, pause, clock-jump, clock-drift, disk-slow]
  fault_free: 70%
  vary: [latency]
liveness: { within: 20s }
sometimes: [leader-changed]
