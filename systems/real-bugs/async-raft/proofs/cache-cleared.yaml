format: 1
name: cache-cleared
about: A follower campaigns before it learns that its last entries are committed, and later becomes the leader.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 2, think: 50ms, mix: { add: 1 } }
phases:
  - name: writes
    duration: 1500ms
    faults:
      - { at: 1300ms, partition: { isolate: one-follower, for: 1200ms } }
  - { name: election, duration: 3s, load: idle }
  - { name: more-writes, duration: 1s }
  - name: failover
    duration: 3s
    load: idle
    faults:
      - { at: 1s, partition: { isolate: leader, for: 2s } }
liveness: { within: 10s }
