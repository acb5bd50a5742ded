# The leader can still open connections, so its heartbeats arrive and no follower campaigns.
format: 1
name: unreachable-leader-stays
about: The leader's connections are reset, and it accepts no new ones. It keeps leading.
bugs: [unreachable-leader-stays]
cluster: { nodes: 3 }
workloads:
  - register: { clients: 3, keys: 1, think: 100ms, mix: { put: 1 } }
duration: 10s
faults:
  - { at: 2s, refuse: { target: leader, for: 8s } }
  - { at: 2100ms, reset-connections: { target: leader, links: all } }
quorum_writes: { within: 3s }
expect: { violation: quorum-writes, within_seeds: 5 }
