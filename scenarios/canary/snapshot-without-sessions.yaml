# Snapshots omit the cached responses of sessions, so a node that restores one applies retries
# again.
format: 1
name: snapshot-without-sessions
about: All nodes are repeatedly killed and restart from snapshots while clients retry requests.
bugs: [snapshot-without-sessions]
cluster: { nodes: 3, snapshot_every: 40 }
workloads:
  - session: { clients: 6, keys: 3, think: 5ms..20ms }
  - watch: { clients: 1 }
duration: 15s
faults:
  - every: 1s..2s
    kill: { target: all, restart_after: 100ms..300ms }
liveness: { within: 10s }
expect: { violation: sessions, within_seeds: 100 }
