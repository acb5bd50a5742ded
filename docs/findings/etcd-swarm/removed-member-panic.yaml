# Shrunk from `binaries-swarm`, seed 66: the violation is no-panic/panic.
# Original failure: n2 panicked: failed to find local ID in cluster members
format: 1
name: etcd-removed-member-panic
seed: "66"
world_seed: 6700849829789611550
system_file: etcd
cluster: { nodes: 3, election_timeout: 500ms, snapshot_every: 50, disk: { sync: 1ms..10ms } }
workloads:
  - { kv: { clients: 1, keys: 4, think: 50ms..200ms, seed: 8247093996654694298 } }
  - { txn: { clients: 1, keys: 4, think: 100ms..300ms, seed: 1108652261170373451 } }
  - { watch: { clients: 1, lasts: 300ms..1.5s, progress: false, seed: 5245520993783887007 } }
  - { lease: { clients: 1, ttl: 1, seed: 3185822405932337843 } }
  - { lock: { clients: 1, think: 50ms..200ms, ttl: 1, seed: 5838382039798250658 } }
  - { election: { clients: 1, think: 50ms..200ms, ttl: 1, seed: 2506101149355933511 } }
  - { membership: { clients: 1, seed: 9136917266852183005 } }
duration: 7.4s
faults:
  - id: clock-drift-3
    at: 5969.473ms
    clock: { drift: { target: n1, rate: 96550ppm, for: 3502.944ms } }
  - id: shrink-6
    at: 7371.367ms
    shrink: { target: leader }
liveness: { within: 20s }
