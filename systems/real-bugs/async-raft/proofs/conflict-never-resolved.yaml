format: 1
name: conflict-never-resolved
about: A former leader with more than 50 uncommitted entries is needed by the leader after the next.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 8, think: 20ms, mix: { add: 1 } }
clients: { timeout: 50ms }
phases:
  - { name: first, duration: 1s, load: idle }
  - name: tail
    duration: 2200ms
    faults:
      - { at: 0s, partition: { isolate: leader, for: 2800ms } }
  - name: election
    duration: 1s
    load: idle
    faults:
      - { at: 500ms, kill: { target: leader } }
liveness: { within: 3s, heal: quorum }
