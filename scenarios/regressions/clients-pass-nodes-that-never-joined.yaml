# Shrunk from `swarm-service`, seed 1087, which failed with liveness/not-served: c8 was not served
# within 20 s of the heal. It reproduced with 5 of 20 other timing seeds, and `world_seed` is one
# that did.
format: 1
name: clients-pass-nodes-that-never-joined
about: On slow links, a client must not spend its liveness bound on nodes that never joined.
seed: "1087"
world_seed: 132872825970899077
cluster:
  election_timeout: 1s..2s
  prompt_elections: true
  snapshot_every: 200
  network: { latency: 100ms..150ms }
  disk: { sync: 1ms..15ms }
workloads:
  - { kv: { clients: 2, think: 10ms..50ms, seed: 4819024933757999625 } }
  - { session: { clients: 2, seed: 2425209216456805406 } }
  - { watch: { seed: 2939421863567255877 } }
  - { watch: { clients: 1, prefix: lease/, seed: 5274244224279241995 } }
  - { lease: { clients: 3, seed: 6214410512755795361 } }
  - { lock: { clients: 3, names: 2, ttl: 1, seed: 5658276541469973565 } }
  - { election: { clients: 3, ttl: 1, seed: 1853017886038698412 } }
  - { membership: { clients: 1, seed: 5332029851240804269 } }
  - { hello: { rate: 5/s, seed: 3745567285914933741 } }
clients: { timeout: 1.8s }
duration: 2.5s
faults:
  - id: grow-1
    at: 0s
    grow: {}
  - id: grow-2
    at: 501ms
    grow: {}
  - id: replace-3
    at: 1464.295ms
    replace: { target: n3 }
  - id: grow-4
    at: 1.503s
    grow: {}
  - id: replace-4
    at: 1922.306ms
    replace: { target: n3 }
  - id: grow-5
    at: 2.004s
    grow: {}
  - id: replace-5
    at: 2485.668ms
    replace: { target: leader }
liveness: { within: 20s }
quorum_writes: { within: 8s }
