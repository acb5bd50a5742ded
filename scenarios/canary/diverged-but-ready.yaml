# A restarted node applies the first entry after its snapshot twice, then serves diverged data.
format: 1
name: diverged-but-ready
about: Followers are killed and restarted while clients write.
bugs: [diverged-but-ready]
cluster: { nodes: 3, snapshot_every: 50 }
workloads:
  - kv: { clients: 3, keys: 4, think: 10ms..30ms }
duration: 8s
faults:
  - every: 1s..3s
    kill: { target: one-follower, restart_after: 100ms..500ms }
liveness: { within: 10s }
expect: { violation: replicas-equal, within_seeds: 100 }
