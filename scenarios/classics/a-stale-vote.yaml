# yaml-language-server: $schema=../schema.json
# A vote counts only in the term in which it was granted (section 5.2 of the Raft paper).
format: 1
name: a-stale-vote
about: A granted vote arrives during a later election, whose own requests were lost.
cluster: { nodes: 3, pre_vote: false, eager_elections: true }
workloads:
  - register: { clients: 2, keys: 2, think: 100ms }
duration: 6s
faults:
  # Without writes the logs are equal, so the first vote is granted.
  - { at: 1500ms, load: { idle: { for: 3s } } }
  - { at: 2s, kill: { target: leader, restart_after: 3s } }
  - { at: 2s, message: { hold: { response: Vote, for: 2500ms } } }
  - { when: { event: sent, response: Vote }, within: 2s..4s, message: { drop: { request: Vote, for: 2500ms } } }
sometimes: [leader-changed]
sensitivity: { with: { bugs: [stale-vote-counts] }, violation: raft, within_seeds: 5 }
