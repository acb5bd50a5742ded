# A candidate wins with a vote that was granted in an earlier term.
format: 1
name: stale-vote-counts
about: A granted vote arrives during a later election, whose own requests were lost.
bugs: [stale-vote-counts]
cluster: { nodes: 3, pre_vote: false }
workloads:
  - register: { clients: 2, keys: 2, think: 100ms }
duration: 6s
faults:
  - { at: 2s, kill: { target: leader, restart_after: 3s } }
  - { at: 2s, message: { hold: { response: Vote, for: 2500ms } } }
  - { when: { event: sent, response: Vote }, within: 2s..4s, message: { drop: { request: Vote, for: 2500ms } } }
expect: { violation: raft, within_seeds: 10 }
