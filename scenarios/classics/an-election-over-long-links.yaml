# yaml-language-server: $schema=../schema.json
# Random timeouts resolve a split vote only if they differ by more than a request takes (section 5.6
# of the Raft paper).
format: 1
name: an-election-over-long-links
about: The leader dies while a round trip takes most of the election timeout.
cluster: { nodes: 3, election_timeout: 1s..2s, eager_elections: true }
clients: { timeout: 5s }
workloads:
  - register: { clients: 3, think: 500ms, mix: { put: 1 } }
duration: 35s
faults:
  - { at: 5s, delay: { target: all, by: 300ms, for: 30s } }
  - { at: 5s, kill: { target: leader, power_loss: true } }
available: { max_gap: 25s }
sometimes: [leader-changed]
