format: 1
name: election-during-install
about: A follower loses its leader while it slowly stores a snapshot.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 3, think: 10ms }
duration: 7s
faults:
  - { at: 1s, kill: { target: n3, restart_after: 3s } }
  - when: &storing { event: after-create, path: "raft/*snapshot*", on: n3 }
    disk: { slow: { target: n3, latency: 600ms, for: 2s } }
  - { when: *storing, partition: { isolate: n3, for: 3s } }
liveness: { within: 10s }
