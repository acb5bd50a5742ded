# yaml-language-server: $schema=../schema.json
# Figure 8 of the Raft paper: an entry of an earlier term is not committed just because a majority
# stores it. Each append carries two entries, so the old ones arrive without the leader's new one.
format: 1
name: figure-8-step-by-step
about: A re-elected leader copies its old entries to a majority, and a rival then overwrites them.
cluster: { nodes: 3 }
params: { append_entries: 2 }
workloads:
  - register: { clients: 40, keys: 40, think: 200ms, mix: { put: 1 } }
duration: 9s
faults:
  # (a) The first leader appends entries that reach no follower, and crashes.
  - { at: 2s, message: { drop: { request: Append, for: 2900ms } } }
  - { at: 2400ms, as: first, kill: { target: leader, restart_after: 2500ms } }
  # (b) A rival is elected, appends an entry only to its own log, and crashes.
  - { when: { event: leader-changed, after: 50ms }, within: 2400ms..4900ms, kill: { target: subject, restart_after: 4s } }
  # (c) The first leader is re-elected, and replicates only some of its old entries.
  - { at: 4900ms, message: { drop: { request: Append, from: { as: first }, skip: 12, for: 4s } } }
  # (d) It crashes again, and the rival's later term wins.
  - { when: { event: sent, request: Append, count: 13, after: 300ms }, within: 4900ms..9s, kill: { target: subject } }
sometimes: [leader-changed, log-truncated]
sensitivity: { with: { bugs: [commit-old-term] }, violation: raft, within_seeds: 5 }
