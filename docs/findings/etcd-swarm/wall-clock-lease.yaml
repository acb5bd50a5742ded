# Shrunk from `binaries-swarm`, seed 64: the violation is lease/never-expires.
# Original failure: lease 1d479b76daa96404 (TTL 1 s) still existed at 16.125983s, according to op278. That is 8.443 s after the last possible renewal of the lease
# This plan fails with the timing seed in `world_seed` below; 5 of 20 other timing seeds fail too.
format: 1
name: etcd-wall-clock-lease
seed: "64"
world_seed: 1
system_file: etcd
cluster: { nodes: 3, election_timeout: 500ms, snapshot_every: 50, disk: { sync: 1ms..10ms } }
workloads:
  - { kv: { clients: 1, keys: 4, think: 50ms..200ms, seed: 163269593028386226 } }
  - { txn: { clients: 1, keys: 4, think: 100ms..300ms, seed: 9159641859955858139 } }
  - { watch: { clients: 1, lasts: 300ms..1.5s, progress: false, seed: 7743183179657462751 } }
  - { lease: { clients: 1, ttl: 1, seed: 2830809471491629252 } }
  - { lock: { clients: 1, think: 50ms..200ms, ttl: 1, seed: 5649851119356387349 } }
  - { election: { clients: 1, think: 50ms..200ms, ttl: 1, seed: 1154704927261891211 } }
  - { membership: { clients: 1, seed: 2126930811494459258 } }
duration: 3.4s
faults:
  - id: disk-slow-1
    at: 1s
    disk: { slow: { target: leader, latency: 200ms..1.5s, for: 3004.468ms } }
  - id: clock-jump-7
    at: 2773.707ms
    clock: { jump: { target: [n1, n2, n3], by: 545.816ms } }
liveness: { within: 20s }
