# Shrunk from `binaries-swarm`, seed 147: the violation is lease/early.
# Original failure: lease 1d479b76dac2ab08 (TTL 1 s) expired early: op121 (invoked at 7.341588s) granted or renewed the lease, but op130 found the lease gone at 7.880132s
format: 1
name: etcd-restarted-leader-lease
seed: "147"
world_seed: 5544122734093564740
system_file: etcd
cluster: { nodes: 3, election_timeout: 500ms, snapshot_every: 50, disk: { sync: 1ms..10ms } }
workloads:
  - { kv: { clients: 2, keys: 4, think: 50ms..200ms, seed: 3725790975931792215 } }
  - { txn: { clients: 1, keys: 4, think: 100ms..300ms, seed: 7404427255273954748 } }
  - { watch: { clients: 1, lasts: 300ms..1.5s, progress: false, seed: 8382115239295865963 } }
  - { lease: { clients: 1, ttl: 1, seed: 6101316149301484647 } }
  - { lock: { clients: 2, think: 50ms..200ms, ttl: 1, seed: 6518657674091317785 } }
  - { election: { clients: 1, think: 50ms..200ms, ttl: 1, seed: 4103716656668774132 } }
  - { membership: { clients: 1, seed: 3630705039210174322 } }
duration: 7.5s
faults:
  - id: delay-1
    at: 316.31ms
    delay: { target: n2, by: 200ms..1.5s, links: clients, for: 1351.531ms }
  - id: rolling-restart-1
    at: 509.636ms
    rolling-restart: { order: leader-last, down: 250.235ms, gap: 728.082ms }
  - id: delay-2
    at: 1668.841ms
    delay: { target: n2, by: 200ms..1.5s, for: 4593.972ms }
  - id: rolling-restart-2
    at: 3445.587ms
    rolling-restart: { order: [n2, n1, n3], down: 75.673ms, gap: 65.129ms }
  - id: rolling-restart-3
    at: 3868.993ms
    rolling-restart: { order: [n1, n3, n2], down: 762.669ms, gap: 79.914ms }
  - id: wipe-1
    at: 5022.686ms
    wipe: { target: leader, restart_after: 1299.542ms }
  - id: disk-lose-unsynced-1
    at: 5255.025ms
    disk: { lose-unsynced: { target: [n1, n2, n3], restart_after: 516.836ms } }
  - id: delay-3
    at: 6263.813ms
    delay: { target: n2, by: 20ms..300ms, for: 3904.679ms }
  - id: rolling-restart-4
    at: 6397.742ms
    rolling-restart: { order: [n3, n1, n2], down: 421.551ms, gap: 573.201ms }
liveness: { within: 20s }
