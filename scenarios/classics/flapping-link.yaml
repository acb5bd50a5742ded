# yaml-language-server: $schema=../schema.json
# A bad cable lets a follower reach the leader only briefly. The follower must not force an election
# each time it reconnects. hashicorp/raft and etcd use pre-vote to prevent this (Raft thesis,
# section 9.6).
format: 1
name: flapping-link
about: A follower's links repeatedly go down for 900 ms and come up for 100 ms.
cluster: { nodes: 5 }
workloads:
  - register: { clients: 6, keys: 4, think: 10ms }
duration: 12s
faults:
  - at: 2s
    flap: { target: one-follower, down: 900ms, up: 100ms, for: 9s }
liveness: { within: 10s }
available: { max_gap: 500ms }
sensitivity: { with: { cluster: { pre_vote: false } }, violation: available, within_seeds: 20 }
