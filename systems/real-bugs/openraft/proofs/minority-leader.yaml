format: 1
name: minority-leader
about: The leader reaches only one node of a connected majority, and its heartbeats keep that node from voting.
cluster: { nodes: 5 }
workloads:
  - register: { clients: 2, keys: 1, think: 200ms, mix: { write: 1 } }
duration: 10s
faults:
  - at: 1s
    partition: { groups: [[leader, { follower: 1 }], [{ follower: 1 }, { follower: 2 }, { follower: 3 }]], for: 9s }
quorum_writes: { within: 6s }
liveness: { within: 10s }
