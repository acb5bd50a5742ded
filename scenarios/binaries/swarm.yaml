# squall sweep scenarios/binaries/swarm.yaml --system systems/etcd.yaml
format: 1
name: binaries-swarm
about: A swarm of faults on 3 or 5 nodes, with all workloads of etcd's API at a low rate.
cluster: { nodes: [3, 5], election_timeout: 500ms, snapshot_every: 50, disk: { sync: 1ms..10ms } }
workloads:
  - kv: { clients: 2, keys: 4, think: 50ms..200ms }
  - txn: { clients: 1, keys: 4, think: 100ms..300ms }
  # With progress requests, etcd 3.4.23 would fail most seeds with one known bug. watches.yaml has them.
  - watch: { clients: 1, duration: 300ms..1500ms, progress: false }
  - lease: { clients: 1, ttl: 1 }
  - lock: { clients: 2, names: 1, ttl: 1, think: 50ms..200ms }
  - election: { clients: 1, ttl: 1, think: 50ms..200ms }
  - membership: { clients: 1 }
duration: 10s
swarm: { pick: 2..5 }
liveness: { within: 20s }
sometimes: [leader-changed, node-restarted, outcome-unknown, watch-event, lock-acquired]
