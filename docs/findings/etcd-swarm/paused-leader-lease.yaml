# Shrunk from `binaries-swarm`, seed 80: the violation is lease/early.
# Original failure: lease 6d709b76daa82f84 (TTL 1 s) expired early: op204 (invoked at 7.364583s) granted or renewed the lease, but op212 found the lease gone at 7.751424s
# This plan fails with the timing seed in `world_seed` below, and with few others.
format: 1
name: etcd-paused-leader-lease
seed: "80"
world_seed: 5
system_file: etcd
cluster: { nodes: 3, election_timeout: 500ms, snapshot_every: 50, disk: { sync: 1ms..10ms } }
workloads:
  - { kv: { clients: 2, keys: 4, think: 50ms..200ms, seed: 850198200793087777 } }
  - { txn: { clients: 1, keys: 4, think: 100ms..300ms, seed: 1018000181095837098 } }
  - { watch: { clients: 1, lasts: 300ms..1.5s, progress: false, seed: 8813348182086897656 } }
  - { lease: { clients: 1, ttl: 1, seed: 5573676550932313441 } }
  - { lock: { clients: 2, think: 50ms..200ms, ttl: 1, seed: 2304627796972689268 } }
  - { election: { clients: 1, think: 50ms..200ms, ttl: 1, seed: 7921366097311228279 } }
  - { membership: { clients: 1, seed: 8682582738973140770 } }
duration: 6.6s
faults:
  - id: loss-3
    at: 5587.682ms
    loss: { target: n2, rate: 10%, direction: to, links: all, for: 591.068ms }
  - id: pause-1
    at: 5859967.5us
    pause: { target: leader, for: 1504.411ms }
liveness: { within: 20s }
