# yaml-language-server: $schema=../schema.json
# Several candidates campaign in the same term, and their requests arrive late, after a candidate
# has stepped down. No node may vote twice, or for a candidate whose log is behind (CCF #8091).
format: 1
name: late-vote-requests
about: Election timeouts are nearly equal, leaders are cut off, and messages arrive late.
cluster: { nodes: 5, pre_vote: false, election_timeout: 300ms..320ms }
workloads:
  - register: { clients: 3, keys: 3, think: 20ms }
duration: 6s
faults:
  - every: 1500ms
    partition: { groups: [[leader, other]], for: 700ms }
  - every: 1500ms
    reorder: { target: all, by: 0s..400ms, for: 900ms }
sometimes: [leader-changed]
sensitivity: { with: { bugs: [candidate-lies] }, violation: raft, within_seeds: 20 }
