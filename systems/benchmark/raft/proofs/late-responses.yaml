format: 1
name: late-responses
about: Responses to forwarded requests arrive after their timeout.
cluster: { nodes: 3 }
clients: { sticky: each }
workloads:
  - register: { clients: 6, keys: 3, think: 30ms }
duration: 3s
faults:
  - at: 1s
    kill: { target: one-follower, restart_after: 1500ms }
  - at: 1s
    disk: { slow: { target: leader, latency: 900ms, for: 900ms } }
