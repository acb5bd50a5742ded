# Terms and votes are only written down when a node ends in peace. A leader has an entry that nobody else has when all processes are killed;
# another one leads the same term afterwards, with another entry at that place, and nobody can tell the two apart.
format: 1
name: d-engine-forgotten-votes
about: All processes are killed at once; the machines keep their power. A term that had a leader gets another one.
cluster: { nodes: 3 }
workloads:
  - script:
      clients: 2
      ops:
        - { client: 1, at: 3050ms, op: { put: { key: k1, value: 1 } } }
        - { client: 2, at: 9s, op: { put: { key: k2, value: 2 } } }
duration: 12s
faults:
  - at: 3s
    partition: { isolate: leader, for: 400ms }
  - at: 3300ms
    kill: { target: all, restart_after: 500ms }
expect: { violation: replicas-equal, within_seeds: 50 }
