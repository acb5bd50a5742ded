# The leader transfers leadership to a member that was just removed, then redirects every request to
# that member, so no client is served.
format: 1
name: follow-the-hint
about: One of two members is removed just as leadership is transferred to it.
bugs: [follow-the-hint]
cluster: { nodes: 2, disk: { sync: 100ms..200ms } }
workloads:
  - kv: { clients: 3, keys: 4, think: 10ms..30ms }
duration: 6s
faults:
  - between: 3000ms..3100ms
    shrink: { target: { follower: 1 } }
  - between: 3100ms..3700ms
    transfer-leader: { to: { follower: 1 } }
  - between: 3300ms..3900ms
    transfer-leader: { to: { follower: 1 } }
liveness: { within: 15s }
expect: { violation: liveness, within_seeds: 100 }
