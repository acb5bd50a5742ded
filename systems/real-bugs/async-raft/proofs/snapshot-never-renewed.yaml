format: 1
name: snapshot-never-renewed
about: A follower needs a snapshot, and the leader's is too old to send but too new to replace.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 4, think: 10ms, mix: { add: 1 } }
phases:
  - name: writes
    duration: 4800ms
    faults:
      - { at: 900ms, kill: { target: one-follower, restart_after: 6s } }
  # Only a new leader has no buffer of the missing entries.
  - name: election
    duration: 3s
    load: idle
    faults:
      - { at: 500ms, kill: { target: leader, restart_after: 100ms } }
liveness: { within: 3s }
