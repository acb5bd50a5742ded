# With this openraft option, a removed voter remains as a learner, so MemberList still returns it.
format: 1
name: openraft-retain
about: Members are removed while clients list the members.
bugs: [openraft-retain]
cluster: { nodes: 5 }
workloads:
  - membership: { clients: 2 }
duration: 10s
faults:
  - at: 2s
    shrink: { target: one-follower }
liveness: { within: 15s }
expect: { violation: membership, within_seeds: 100 }
