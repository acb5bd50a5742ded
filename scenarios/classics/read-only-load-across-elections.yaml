# yaml-language-server: $schema=../schema.json
# A new leader may serve reads only after it has committed an entry of its own term. If no client
# writes, it must append that entry itself (d-engine #238).
format: 1
name: read-only-load-across-elections
about: No client writes while successive leaders are killed. Reads must resume after each election.
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 3, keys: 3, think: 20ms, mix: { get: 1 } }
duration: 7s
faults:
  - every: 2500ms
    kill: { target: leader, restart_after: 500ms }
available: { max_gap: 2500ms }
sometimes: [leader-changed]
sensitivity: { with: { cluster: { election_timeout: 2s..3s } }, violation: available, within_seeds: 20 }
