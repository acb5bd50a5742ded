format: 1
name: forgotten-term
about: After all nodes restart, two of them commit writes in a low term, and the third wins an election with its older log.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 2, think: 200ms }
duration: 13s
faults:
  # These raise the term.
  - { at: 2s, pause: { target: leader, for: 1.6s } }
  - { at: 4s, pause: { target: leader, for: 1.6s } }
  - { at: 7s, kill: { target: [n1, n2], restart_after: 100ms } }
  - { at: 7s, kill: { target: n3, restart_after: 3.5s } }
  - { at: 10.5s, kill: { target: leader, restart_after: 2.5s } }
liveness: { within: 5s }
