# Nodes on different continents: a response can take seconds. A client timeout that is shorter than
# that must not be reported as a liveness violation.
format: 1
name: far-apart
about: Links have a one-way latency of 300 ms, and the leader is killed.
cluster: { nodes: 3, heartbeat: 1s, election_timeout: 3s..5s, network: { latency: 300ms } }
clients: { timeout: 4s }
workloads:
  - kv: { clients: 3, keys: 3 }
duration: 30s
faults:
  - at: 15s
    kill: { target: leader, restart_after: 1s }
liveness: { within: 30s }
sometimes: [leader-changed, write-acknowledged]
