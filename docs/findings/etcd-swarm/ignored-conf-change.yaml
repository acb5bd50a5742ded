# Shrunk from `binaries-swarm`, seed 53: the violation is lease/remaining-ttl-too-high.
# Original failure: lease 6d709b76daa8342d (TTL 1 s) had at most 1 s remaining, according to op137 at 10.254348s. The lease was not renewed since, but op173 at 11.806317s reported 1 s remaining
# This plan fails with the timing seed in `world_seed` below; 9 of 20 other timing seeds fail too.
format: 1
name: etcd-ignored-conf-change
seed: "53"
world_seed: 4585928383895003614
system_file: etcd
cluster: { nodes: 3, election_timeout: 500ms, snapshot_every: 50, disk: { sync: 1ms..10ms } }
workloads:
  - { kv: { clients: 1, keys: 4, think: 50ms..200ms, seed: 7826289792105223198 } }
  - { txn: { clients: 1, keys: 4, think: 100ms..300ms, seed: 5145110709966408465 } }
  - { watch: { clients: 1, lasts: 300ms..1.5s, progress: false, seed: 3290126930021628540 } }
  - { lease: { clients: 1, ttl: 1, seed: 1299922748354912419 } }
  - { lock: { clients: 1, think: 50ms..200ms, ttl: 1, seed: 2674579481598330668 } }
  - { election: { clients: 1, think: 50ms..200ms, ttl: 1, seed: 2929016741476956868 } }
  - { membership: { clients: 1, seed: 2460027942789413469 } }
duration: 5s
faults:
  - id: grow-1
    at: 388.511ms
    grow: {}
  - id: grow-2
    at: 889.511ms
    grow: {}
  - id: pause-2
    at: 1027.609ms
    pause: { target: leader, for: 3730.602ms }
liveness: { within: 20s }
