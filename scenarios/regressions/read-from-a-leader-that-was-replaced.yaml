# The old leader returned v1 after the new leader had written v2, because a response that the
# partition delayed counted as recent contact. This is an openraft bug: see
# docs/findings/openraft-stale-read.
format: 1
name: read-from-a-leader-that-was-replaced
about: The leader is cut off with responses in flight, and gets a read just after they arrive.
seed: "51"
world_seed: 6459027253627935770
cluster: { nodes: 3, election_timeout: 1s..2s, prompt_elections: true, network: { latency: 10ms..30ms } }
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
  - id: partition-1
    at: 1.7s
    partition: { isolate: leader, for: 1.3s }
liveness: { within: 15s }
