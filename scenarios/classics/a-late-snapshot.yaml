# yaml-language-server: $schema=../schema.json
# A follower must ignore a snapshot that is older than its own state (figure 13 of the Raft paper).
format: 1
name: a-late-snapshot
about: A deposed leader's snapshot arrives after its successor has brought the follower up to date.
cluster: { nodes: 3, snapshot_every: 20 }
workloads:
  - register: { clients: 3, keys: 3, think: 30ms, mix: { put: 3, get: 1 } }
duration: 8s
faults:
  - { at: 1500ms, kill: { target: one-follower, restart_after: 1500ms } }
  - { at: 3s, message: { hold: { request: InstallSnapshot, from: leader, for: 3500ms } } }
  # A paused leader cannot cancel its call.
  - { when: { event: sent, request: InstallSnapshot, after: 10ms }, within: 3s..5s, pause: { target: subject, for: 4s } }
sometimes: [leader-changed, snapshot-installed]
sensitivity: { with: { bugs: [stale-snapshot-installs] }, violation: raft, within_seeds: 5 }
