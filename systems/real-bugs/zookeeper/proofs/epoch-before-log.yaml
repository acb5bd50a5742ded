format: 1
name: epoch-before-log
about: A lagging follower dies after it saves a new epoch, and then wins an election against a node with more transactions.
cluster: { nodes: 3, network: { latency: 100us..400us }, disk: { sync: 100us..400us } }
workloads:
  - set: { clients: 2, think: 100ms, mix: { add: 1 } }
clients: { sticky: n3 }
duration: 7s
faults:
  - { at: 500ms, kill: { target: n1, restart_after: 1500ms } }
  - { at: 1500ms, kill: { target: n2, restart_after: 3500ms } }
  - when: { event: after-rename, path: "db/version-2/currentEpoch*", "on": n1 }
    kill: { target: [n1, n3] }
  - { at: 5s, restart: { target: n1 } }
