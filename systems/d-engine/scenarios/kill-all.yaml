# Fails: see docs/findings/d-engine-lost-votes/README.md.
format: 1
name: d-engine-kill-all
about: All processes are killed while the leader has unreplicated entries, and the others elect a leader in the same term.
system: generic
cluster: { nodes: 3 }
workloads:
  - register: { clients: 4, keys: 50, think: 200ms..400ms, mix: { write: 1 } }
duration: 7s
faults:
  - { at: 2s, partition: { isolate: leader, for: 500ms }, as: first-leader }
  - { at: 2400ms, kill: { target: all, restart_after: 100ms } }
  - { at: 2800ms, pause: { target: { as: first-leader }, for: 2500ms } }
  - { at: 6500ms, kill: { target: leader } }
liveness: { heal: quorum, within: 5s }
checkers: [linearizable, durable]
sometimes: [leader-changed, node-restarted]
