# Degraded links, reset connections and refused connections.
format: 1
name: bad-network
about: Delay, packet loss, bandwidth limits, connection resets and refused connections.
cluster: { nodes: 5 }
workloads:
  - kv: { clients: 4, keys: 4, think: 15ms }
duration: 18s
faults:
  - { at: 1s, delay: { target: leader, by: 50ms..300ms, direction: from, for: 3s } }
  - { at: 5s, loss: { target: all, rate: 20%, links: all, for: 3s } }
  - { at: 9s, bandwidth: { target: leader, limit: 16KiB/s, for: 3s } }
  - every: 1s..3s
    reset-connections: { target: one, links: all }
  - { at: 13s, refuse: { target: minority, for: 3s } }
  - { at: 13s, reset-connections: { target: all } }
liveness: { within: 10s }
sometimes: [outcome-unknown]
