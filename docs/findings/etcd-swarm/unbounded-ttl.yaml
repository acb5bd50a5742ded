# Shrunk from `binaries-swarm`, seed 33: the violation is lease/left-too-much.
# Original failure: op109 reported 9223372036 s remaining for lease 1d479b76dac14817, whose TTL is 1 s
# This plan fails with the timing seed in `world_seed` below, and with few others.
format: 1
name: etcd-unbounded-ttl
seed: "33"
world_seed: 5
system_file: etcd
cluster: { nodes: 3, election_timeout: 500ms, snapshot_every: 50, disk: { sync: 1ms..10ms } }
workloads:
  - { kv: { clients: 2, keys: 4, think: 50ms..200ms, seed: 5154268896866875636 } }
  - { txn: { clients: 1, keys: 4, think: 100ms..300ms, seed: 5571017203529615722 } }
  - { watch: { clients: 1, lasts: 300ms..1.5s, progress: false, seed: 6208887140372526393 } }
  - { lease: { clients: 1, ttl: 1, seed: 2505685094665553894 } }
  - { lock: { clients: 2, think: 50ms..200ms, ttl: 1, seed: 1478481832049923826 } }
  - { election: { clients: 1, think: 50ms..200ms, ttl: 1, seed: 700163249680545182 } }
  - { membership: { clients: 1, seed: 2289873367171641196 } }
duration: 2.5s
faults:
  - id: disk-bitflip-1
    at: 133.166ms
    disk: { bitflip: { target: { follower: 1 }, files: wal, bits: 8, restart_after: 70.528ms } }
  - id: disk-bitflip-3
    at: 2442.977ms
    disk: { bitflip: { target: leader, bits: 8, restart_after: 1586.892ms } }
dropped:
  - "disk-bitflip-8: a minority's disks are damaged at the most"
  - "disk-bitflip-14: a minority's disks are damaged at the most"
  - "disk-bitflip-15: a minority's disks are damaged at the most"
liveness: { within: 20s }
