# While clients are idle, only heartbeats renew the leader's lease. If each is abandoned before its
# response arrives, the lease lapses.
format: 1
name: heartbeat-abandoned
about: A round trip exceeds the heartbeat interval. After an idle phase, no write succeeds.
bugs: [heartbeat-abandoned]
cluster: { nodes: 3, election_timeout: 1s..2s, eager_elections: true, network: { latency: 50ms..60ms } }
workloads:
  - register: { clients: 2, keys: 2, mix: { put: 2, get: 1 } }
phases:
  - { name: busy, duration: 3s }
  - { name: quiet, duration: 3s, load: idle }
  - { name: again, duration: 1s }
expect: { violation: liveness, within_seeds: 10 }
