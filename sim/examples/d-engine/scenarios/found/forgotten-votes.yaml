# d-engine persists its term and vote only on a clean shutdown. All processes are killed while the
# leader has an unreplicated entry. Another node then leads the same term and writes a different
# entry at that index, and Raft cannot distinguish the two.
format: 1
name: d-engine-forgotten-votes
about: All processes are killed at once, without power loss, and a second leader is elected in the same term.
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
# A power loss in the exam would fail for another reason.
exam: [quorum]
