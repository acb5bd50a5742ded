# The leader cannot commit, but its heartbeats stop one follower from voting, and the other
# followers have no quorum without that one.
format: 1
name: minority-leader
about: The leader reaches only one of three connected followers, which never elect a new leader.
bugs: [minority-leader]
cluster: { nodes: 4 }
workloads:
  - register: { clients: 4, keys: 2, think: 50ms, mix: { put: 1 } }
duration: 12s
faults:
  - at: 2s
    partition: { cut: [[leader, { follower: 2 }], [leader, { follower: 3 }]], for: 10s }
quorum_writes: { within: 5s }
expect: { violation: quorum-writes, within_seeds: 10 }
