# A leader counts the replicas of an entry from an earlier term, which a later leader overwrites.
format: 1
name: commit-old-term
about: A re-elected leader copies its old entries to a majority, and a rival then overwrites them.
bugs: [commit-old-term]
cluster: { nodes: 3 }
params: { append_entries: 2 }
workloads:
  - register: { clients: 40, keys: 40, think: 200ms, mix: { put: 1 } }
duration: 9s
faults:
  - { at: 2s, message: { drop: { request: Append, for: 2900ms } } }
  - { at: 2400ms, as: first, kill: { target: leader, restart_after: 2500ms } }
  - { when: { event: leader-changed, after: 50ms }, within: 2400ms..4900ms, kill: { target: subject, restart_after: 4s } }
  - { at: 4900ms, message: { drop: { request: Append, from: { as: first }, skip: 12, for: 4s } } }
  - { when: { event: sent, request: Append, count: 13, after: 300ms }, within: 4900ms..9s, kill: { target: subject } }
expect: { violation: raft, within_seeds: 10 }
