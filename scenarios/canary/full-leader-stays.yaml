# The leader's followers have space, so one of them could serve writes if the leader transferred its
# leadership.
format: 1
name: full-leader-stays
about: The leader's disk fills up. It keeps leading, and rejects every write.
bugs: [full-leader-stays]
cluster: { nodes: 3 }
workloads:
  - register: { clients: 3, keys: 3, think: 10ms, mix: { put: 1 } }
duration: 12s
faults:
  - at: 2s
    disk: { full: { target: leader, for: 10s } }
quorum_writes: { within: 3s }
expect: { violation: quorum-writes, within_seeds: 10 }
