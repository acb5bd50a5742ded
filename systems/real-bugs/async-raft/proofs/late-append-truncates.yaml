format: 1
name: late-append-truncates
about: An append that the leader has given up on reaches a follower after later ones.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 2, think: 30ms, mix: { add: 1 } }
duration: 4s
faults:
  - { at: 1500ms, as: late, message: { hold: { request: /append, from: leader, to: { follower: 1 }, count: 1, for: 500ms } } }
  - { at: 1500ms, partition: { cut: [[leader, { follower: 2 }]], for: 2500ms } }
  - { at: 1950ms, partition: { isolate: leader, for: 2s } }
liveness: { within: 10s }
