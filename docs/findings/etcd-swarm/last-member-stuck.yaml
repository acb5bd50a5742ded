# Shrunk from `binaries-swarm`, seed 167: the violation is liveness/not-served.
# Original failure: c1 was not served within 20 s of the end of the faults at 10.000000s
# This plan fails with the timing seed in `world_seed` below; 1 of 20 other timing seeds fail too.
format: 1
name: etcd-last-member-stuck
seed: "167"
world_seed: 5442550081343663741
system_file: etcd
cluster: { election_timeout: 500ms, snapshot_every: 50, disk: { sync: 1ms..10ms } }
workloads:
  - { kv: { clients: 2, keys: 4, think: 50ms..200ms, seed: 2563159068875833403 } }
  - { txn: { clients: 1, keys: 4, think: 100ms..300ms, seed: 8926864908806490048 } }
  - { watch: { clients: 1, lasts: 300ms..1.5s, progress: false, seed: 3054824269998511188 } }
  - { lease: { clients: 1, ttl: 1, seed: 2175298028138418643 } }
  - { lock: { clients: 2, think: 50ms..200ms, ttl: 1, seed: 3754498943137305705 } }
  - { election: { clients: 1, think: 50ms..200ms, ttl: 1, seed: 5139547392951714761 } }
  - { membership: { clients: 1, seed: 5522845060083261481 } }
duration: 7.5s
faults:
  - id: shrink-1
    at: 594.423ms
    shrink: { target: n1 }
  - id: refuse-1
    at: 986.379ms
    refuse: { target: [n1, n2, n3, n4, n5], for: 660.312ms }
  - id: refuse-2
    at: 1647.691ms
    refuse: { target: [n1, n2, n3, n4, n5], for: 2441.246ms }
  - id: disk-lose-unsynced-1
    at: 1649.188ms
    disk: { lose-unsynced: { target: n3, restart_after: 896.602ms } }
  - id: shrink-2
    at: 2425.602ms
    shrink: { target: n3 }
  - id: disk-lose-unsynced-2
    at: 3390.381ms
    disk: { lose-unsynced: { target: leader, restart_after: 1914.366ms } }
  - id: refuse-3
    at: 4089.937ms
    refuse: { target: [n1, n2], for: 3328.037ms }
  - id: shrink-3
    at: 4408.364ms
    shrink: { target: leader }
  - id: shrink-4
    at: 5067.502ms
    shrink: { target: n5 }
  - id: disk-lose-unsynced-3
    at: 5305.747ms
    disk: { lose-unsynced: { target: n3, restart_after: 619.405ms } }
  - id: reset-connections-1
    at: 5554.72ms
    reset-connections: { target: c5 }
  - id: shrink-5
    at: 6575.688ms
    shrink: { target: n3 }
  - id: shrink-6
    at: 6983.21ms
    shrink: { target: leader }
  - id: disk-lose-unsynced-4
    at: 7111.961ms
    disk: { lose-unsynced: { target: [n3, n4], restart_after: 1892.438ms } }
  - id: refuse-4
    at: 7418.974ms
    refuse: { target: leader, for: 2002.661ms }
liveness: { within: 20s }
