format: 1
name: last-chunk-repeated
about: A follower needs longer to store a snapshot than the leader waits for its response.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 4, think: 10ms, mix: { add: 1 } }
phases:
  - name: writes
    duration: 3500ms
    faults:
      - { at: 900ms, as: victim, kill: { target: one-follower, restart_after: 6s } }
      - { at: 1s, disk: { slow: { target: { as: victim }, latency: 60ms, for: 7s } } }
  # Only a new leader has no buffer of the missing entries.
  - name: election
    duration: 3s
    load: idle
    faults:
      - { at: 500ms, pause: { target: leader, for: 1s } }
  - { name: snapshot, duration: 2s }
liveness: { within: 10s }
