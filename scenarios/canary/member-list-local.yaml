# A linearizable MemberList is served from local state.
format: 1
name: member-list-local
about: Members are added and removed while clients list the members on lagging nodes.
bugs: [member-list-local]
cluster: { nodes: 3 }
workloads:
  - membership: { clients: 3 }
duration: 12s
faults:
  - every: 1s..2s
    partition: { isolate: one, direction: to, for: 500ms..1500ms }
  - every: 1s..2s
    pause: { target: one, for: 300ms..1s }
liveness: { within: 10s }
expect: { violation: membership, within_seeds: 100 }
