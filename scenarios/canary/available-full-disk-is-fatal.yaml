# Detects `full-disk-is-fatal` as an outage: a majority of the nodes exits, and no client is served
# until they are restarted.
format: 1
name: available-full-disk-is-fatal
about: A majority's disks are full for a second while snapshots are due. Service must resume.
bugs: [full-disk-is-fatal]
cluster: { nodes: 3, snapshot_every: 60 }
workloads:
  - kv: { clients: 6, keys: 6, think: 2ms, mix: { put: 4, get: 2 }, large: 60% }
duration: 10s
faults:
  - between: 1s..4s
    disk: { full: { target: majority, for: 1s } }
available: { max_gap: 4s }
liveness: { within: 10s }
expect: { violation: available, within_seeds: 100 }
