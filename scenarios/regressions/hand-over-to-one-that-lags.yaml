format: 1
name: hand-over-to-one-that-lags
about: The target of a leadership transfer lags and its disk fails. The cluster must recover.
seed: "313"
world_seed: 3
cluster:
  nodes: 3
  heartbeat: 50ms
  election_timeout: 150ms..300ms
  snapshot_every: 200
  network: { latency: 100us..1ms }
  disk: { sync: 1ms..3ms }
workloads:
  - { register: { clients: 3, keys: 8, think: 2ms..30ms, seed: 162559834962387182 } }
  - { kv: { clients: 6, keys: 3, think: 5ms..40ms, large: 20%, mix: { get: 4, put: 3, delete: 1, txn: 3, range: 2, past: 1 }, seed: 7735536147565452378 } }
  - { txn: { clients: 2, keys: 10, think: 5ms..40ms, mix: { get: 1, put: 1, txn: 8, range: 2, past: 1 }, seed: 1743596961137333072 } }
  - { watch: { clients: 2, seed: 3104449858265962719 } }
  - { lease: { clients: 1, seed: 2462483231352274932 } }
  - { lock: { clients: 2, ttl: 1, seed: 7791902615908336452 } }
  - { election: { clients: 4, ttl: 1, seed: 8177674722111734028 } }
  - { membership: { clients: 1, seed: 5111712678759799490 } }
duration: 12s
faults:
  - id: loss-1
    at: 442.742ms
    loss: { target: leader, rate: 40%, links: clients, for: 1798.69ms }
  - id: transfer-leader-1
    at: 684.196ms
    transfer-leader: { to: { follower: 1 } }
  - id: shrink-1
    at: 893.406ms
    shrink: { target: leader }
  - id: transfer-leader-2
    at: 1458.635ms
    transfer-leader: { to: { follower: 1 } }
  - id: loss-2
    at: 2242.432ms
    loss: { target: n2, rate: 40%, for: 2628.844ms }
  - id: transfer-leader-3
    at: 2343.032ms
    transfer-leader: { to: { follower: 2 } }
  - id: shrink-2
    at: 2422.403ms
    shrink: { target: n2 }
  - id: disk-io-error-1
    at: 2716.51ms
    disk: { io-error: { target: n1, fails: [write], rate: 20%, for: 3636.695ms, restart_after: 1774.021ms } }
  - id: transfer-leader-4
    at: 2830.652ms
    transfer-leader: { to: { follower: 2 } }
  - id: shrink-3
    at: 3278.403ms
    shrink: { target: leader }
  - id: transfer-leader-5
    at: 3366.293ms
    transfer-leader: { to: { follower: 2 } }
  - id: transfer-leader-6
    at: 4006.017ms
    transfer-leader: { to: { follower: 2 } }
  - id: transfer-leader-7
    at: 4355.345ms
    transfer-leader: { to: { follower: 2 } }
  - id: loss-3
    at: 4872.276ms
    loss: { target: n2, rate: 40%, direction: from, links: all, for: 3111.189ms }
  - id: transfer-leader-8
    at: 4948.408ms
    transfer-leader: { to: { follower: 1 } }
  - id: shrink-4
    at: 5186.378ms
    shrink: { target: leader }
  - id: transfer-leader-9
    at: 5603.603ms
    transfer-leader: { to: { follower: 1 } }
  - id: transfer-leader-10
    at: 5959.185ms
    transfer-leader: { to: { follower: 1 } }
  - id: transfer-leader-11
    at: 6586.049ms
    transfer-leader: { to: { follower: 2 } }
  - id: shrink-5
    at: 6788.22ms
    shrink: { target: leader }
  - id: transfer-leader-12
    at: 7186.856ms
    transfer-leader: { to: { follower: 2 } }
  - id: transfer-leader-13
    at: 7526.7ms
    transfer-leader: { to: { follower: 1 } }
  - id: transfer-leader-14
    at: 7764.093ms
    transfer-leader: { to: { follower: 2 } }
  - id: loss-4
    at: 7984.465ms
    loss: { target: n2, rate: 40%, direction: from, for: 595.164ms }
  - id: transfer-leader-15
    at: 8093.543ms
    transfer-leader: { to: { follower: 1 } }
  - id: disk-io-error-2
    at: 8128.226ms
    disk: { io-error: { target: n2, fails: [write], rate: 20%, for: 4689.945ms, restart_after: 1671.746ms } }
  - id: shrink-6
    at: 8286.076ms
    shrink: { target: leader }
  - id: transfer-leader-16
    at: 8302.665ms
    transfer-leader: { to: { follower: 1 } }
  - id: shrink-7
    at: 8725.302ms
    shrink: { target: leader }
  - id: loss-5
    at: 8890.353ms
    loss: { target: leader, rate: 2%, direction: to, links: all, for: 4467.944ms }
  - id: transfer-leader-17
    at: 9057.036ms
    transfer-leader: { to: { follower: 2 } }
  - id: transfer-leader-18
    at: 9644.212ms
    transfer-leader: { to: { follower: 2 } }
  - id: transfer-leader-19
    at: 9870.46ms
    transfer-leader: { to: { follower: 1 } }
  - id: shrink-8
    at: 10621.39ms
    shrink: { target: n1 }
  - id: transfer-leader-20
    at: 10841.987ms
    transfer-leader: { to: { follower: 2 } }
  - id: shrink-9
    at: 11569.309ms
    shrink: { target: leader }
  - id: transfer-leader-21
    at: 11796.427ms
    transfer-leader: { to: { follower: 2 } }
liveness: { heal: all, within: 20s }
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
