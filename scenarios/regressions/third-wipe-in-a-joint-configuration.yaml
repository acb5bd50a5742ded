# Guards against a bug in the harness's damage budget. A third wipe leaves four of seven voters in
# the new configuration, but no majority in the old one.
format: 1
name: third-wipe-in-a-joint-configuration
about: Two of six voters are damaged while a seventh joins. A third must not be damaged.
seed: "1071"
world_seed: 9
cluster:
  nodes: 5
  heartbeat: 50ms
  election_timeout: 150ms..300ms
  snapshot_every: 40
  network: { latency: 100us..1ms }
  disk: { sync: 3ms..25ms }
workloads:
  - { register: { clients: 3, keys: 4, think: 2ms..30ms, seed: 7877429342468752683 } }
  - { kv: { clients: 1, keys: 1, think: 5ms..40ms, large: 20%, mix: { get: 4, put: 3, delete: 1, txn: 3, range: 2, past: 1 }, seed: 6274897421052484812 } }
  - { txn: { clients: 1, keys: 1, think: 5ms..40ms, mix: { get: 1, put: 1, txn: 8, range: 2, past: 1 }, seed: 1535358006021557727 } }
  - { watch: { clients: 1, seed: 2941372699383717320 } }
  - { lease: { clients: 1, seed: 4324270813036670956 } }
  - { lock: { clients: 6, ttl: 1, seed: 2560318022057067833 } }
  - { election: { clients: 2, ttl: 1, seed: 2523869952991323869 } }
  - { membership: { clients: 1, seed: 3344588922816257822 } }
duration: 12s
faults:
  - id: kill-1
    at: 369.474ms
    kill: { target: n1, restart_after: 3250.611ms }
  - id: wipe-1
    at: 408.876ms
    wipe: { target: n1, restart_after: 281.769ms }
  - id: wipe-2
    at: 1207.233ms
    wipe: { target: leader, restart_after: 1627.204ms }
  - id: wipe-3
    at: 2835.437ms
    wipe: { target: leader, restart_after: 1703.404ms }
  - id: grow-1
    at: 2993.561ms
    grow: {}
  - id: kill-2
    at: 3621.085ms
    kill: { target: n5, power_loss: true, restart_after: 1775.813ms }
  - id: wipe-4
    at: 4539.841ms
    wipe: { target: leader, restart_after: 1640.804ms }
  - id: kill-3
    at: 5397.898ms
    kill: { target: n2 }
  - id: kill-4
    at: 6153.745ms
    kill: { target: [n1, n2, n3, n4, n5], power_loss: true, restart_after: 134.118ms }
  - id: wipe-5
    at: 6181.645ms
    wipe: { target: n2, restart_after: 1559.213ms }
  - id: kill-5
    at: 6739.097ms
    kill: { target: n4, restart_after: 113.842ms }
  - id: grow-2
    at: 6972.282ms
    grow: {}
  - id: kill-6
    at: 7287.013ms
    kill: { target: n2, power_loss: true, restart_after: 1003.283ms }
  - id: wipe-6
    at: 8022.45ms
    wipe: { target: n1, restart_after: 1446.722ms }
  - id: kill-7
    at: 8291.296ms
    kill: { target: n3, power_loss: true, restart_after: 399.669ms }
  - id: kill-8
    at: 8916.132ms
    kill: { target: leader, restart_after: 2658.929ms }
  - id: wipe-7
    at: 9567.345ms
    wipe: { target: leader, restart_after: 581.633ms }
  - id: grow-3
    at: 9924.353ms
    grow: {}
  - id: corrupt-1
    at: 10364.625ms
    corrupt: { target: n5, rate: 30%, for: 4255.836ms }
  - id: wipe-8
    at: 11548.238ms
    wipe: { target: leader, restart_after: 1963.864ms }
  - id: kill-9
    at: 11576.061ms
    kill: { target: leader, power_loss: true, restart_after: 117.49ms }
liveness: { heal: quorum, within: 20s }
sometimes:
  - leader-changed
  - node-restarted
  - snapshot-installed
  - disk-damaged
  - node-refused
  - failpoint-hit
  - space-exceeded
  - member-added
  - lock-acquired
  - outcome-unknown
