# Shrunk from `binaries-swarm`, seed 41: the violation is replicas-equal/divergence-at-the-end.
# Original failure: the final states of n1 and n3 differ, although both are at applied index 229
# This plan fails with the timing seed in `world_seed` below, and with few others.
format: 1
name: etcd-undetected-bit-flip
seed: "41"
world_seed: 9
system_file: etcd
cluster: { election_timeout: 500ms, snapshot_every: 50, disk: { sync: 1ms..10ms } }
workloads:
  - { kv: { clients: 2, keys: 4, think: 50ms..200ms, seed: 3180637786056444373 } }
  - { txn: { clients: 1, keys: 4, think: 100ms..300ms, seed: 4679964958000900721 } }
  - { watch: { clients: 1, lasts: 300ms..1.5s, progress: false, seed: 382804680930355248 } }
  - { lease: { clients: 1, ttl: 1, seed: 5937331216622385112 } }
  - { lock: { clients: 2, think: 50ms..200ms, ttl: 1, seed: 3515655771805166263 } }
  - { election: { clients: 1, think: 50ms..200ms, ttl: 1, seed: 7089227212221995938 } }
  - { membership: { clients: 1, seed: 6128266283861517965 } }
duration: 5s
faults:
  - id: defragment-9
    at: 2570.988ms
    defragment: { target: [n1, n2, n3, n4, n5] }
  - id: defragment-10
    at: 3016.591ms
    defragment: { target: leader }
  - id: defragment-11
    at: 3149.877ms
    defragment: { target: [n1, n2, n3, n4, n5] }
  - id: defragment-12
    at: 3430.599ms
    defragment: { target: n2 }
  - id: defragment-13
    at: 3924.819ms
    defragment: { target: n2 }
  - id: defragment-14
    at: 4197.819ms
    defragment: { target: [n1, n2, n3, n4, n5] }
  - id: defragment-15
    at: 4634.709ms
    defragment: { target: leader }
  - id: defragment-16
    at: 4797.693ms
    defragment: { target: leader }
  - id: disk-bitflip-2
    at: 4982.457ms
    disk: { bitflip: { target: { follower: 1 }, restart_after: 678.816ms } }
liveness: { within: 20s }
