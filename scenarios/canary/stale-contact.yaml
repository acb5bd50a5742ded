# A follower's response that a partition delayed counts as recent contact, so the deposed leader
# serves a read that misses the new leader's write.
format: 1
name: stale-contact
about: The leader is cut off with responses in flight, and gets a read just after they arrive.
bugs: [stale-contact]
cluster: { nodes: 3, election_timeout: 1s..2s, eager_elections: true, network: { latency: 10ms..30ms } }
workloads:
  - script:
      clients: 60
      ops:
        - { client: 52, at: 0s, get: k1 }
        - { client: 52, at: 1.64s, put: { key: k1, value: v1 } }
        - { client: 8, at: 2.84s, put: { key: k1, value: v2 } }
        - { client: 25, at: 3.04s, get: k1 }
clients: { sticky: each, timeout: 3s }
duration: 3.3s
faults:
  - at: 1.7s
    partition: { isolate: leader, for: 1.3s }
liveness: { within: 15s }
expect: { violation: linearizable, within_seeds: 100 }
