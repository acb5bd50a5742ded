# Fails: see docs/findings/d-engine-lost-votes/README.md.
format: 1
name: d-engine-kill-all
about: All processes are killed while the leader has an unreplicated entry, and the leader changes afterwards.
system: generic
cluster: { nodes: 3 }
workloads:
  - register: { clients: 3, keys: 8, think: 100ms..200ms }
duration: 9s
faults:
  - { at: 2500ms, partition: { isolate: leader, for: 400ms } }
  - { at: 2800ms, kill: { target: all, restart_after: 200ms } }
  - { at: 6s, partition: { isolate: leader, for: 3s } }
sometimes: [leader-changed, node-restarted]
