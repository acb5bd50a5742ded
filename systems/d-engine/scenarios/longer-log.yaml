# Fails: see docs/findings/d-engine-election-livelock/README.md.
format: 1
name: d-engine-longer-log
about: All nodes restart, and one has a longer log than the others.
system: generic
cluster: { nodes: 3 }
workloads:
  - register: { clients: 1, keys: 1, think: 200ms, mix: { write: 1 } }
duration: 3s
faults:
  - { at: 2s, partition: { isolate: leader, for: 500ms } }
  - { at: 2400ms, kill: { target: all, restart_after: 200ms } }
# The election timeout is 0.5 s to 1 s.
liveness: { within: 10s }
checkers: [liveness]
sometimes: [node-restarted]
