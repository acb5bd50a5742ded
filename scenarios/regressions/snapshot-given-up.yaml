format: 1
name: snapshot-given-up
about: A leadership transfer cancels a snapshot. The follower must discard it and keep running.
seed: "9"
world_seed: 4370260408859005641
cluster: { nodes: 3, snapshot_every: 100 }
workloads:
  - { kv: { clients: 10, keys: 400, think: 1ms..5ms, mix: { put: 1 }, large: 100%, seed: 4594075233801012045 } }
duration: 8s
faults:
  - id: transfer-leader-1
    at: 569.571ms
    transfer-leader: { to: { follower: 2 } }
  - id: transfer-leader-2
    at: 617.77ms
    transfer-leader: { to: { follower: 1 } }
  - id: kill-1
    at: 1s
    kill: { target: n1, restart_after: 2s }
  - id: transfer-leader-3
    at: 1212.973ms
    transfer-leader: { to: { follower: 1 } }
  - id: transfer-leader-4
    at: 1257.021ms
    transfer-leader: { to: { follower: 2 } }
  - id: transfer-leader-5
    at: 1861.102ms
    transfer-leader: { to: { follower: 1 } }
  - id: transfer-leader-6
    at: 1919.434ms
    transfer-leader: { to: { follower: 2 } }
  - id: transfer-leader-7
    at: 2477.415ms
    transfer-leader: { to: { follower: 1 } }
  - id: transfer-leader-8
    at: 2617.772ms
    transfer-leader: { to: { follower: 2 } }
  - id: bandwidth-1
    at: 2.9s
    bandwidth: { target: n1, limit: 128KiB/s, links: all, for: 7s }
  - id: transfer-leader-9
    at: 3058.585ms
    transfer-leader: { to: { follower: 1 } }
  - id: transfer-leader-10
    at: 3183.858ms
    transfer-leader: { to: { follower: 2 } }
  - id: transfer-leader-11
    at: 3646.83ms
    transfer-leader: { to: { follower: 1 } }
  - id: transfer-leader-12
    at: 3688.282ms
    transfer-leader: { to: { follower: 2 } }
  - id: transfer-leader-13
    at: 4234.107ms
    transfer-leader: { to: { follower: 2 } }
  - id: transfer-leader-14
    at: 4267.134ms
    transfer-leader: { to: { follower: 1 } }
  - id: transfer-leader-15
    at: 4820.38ms
    transfer-leader: { to: { follower: 2 } }
  - id: transfer-leader-16
    at: 4919.458ms
    transfer-leader: { to: { follower: 1 } }
  - id: transfer-leader-17
    at: 5323.059ms
    transfer-leader: { to: { follower: 2 } }
  - id: transfer-leader-18
    at: 5548.474ms
    transfer-leader: { to: { follower: 1 } }
  - id: transfer-leader-19
    at: 5984.733ms
    transfer-leader: { to: { follower: 2 } }
  - id: transfer-leader-20
    at: 6210.038ms
    transfer-leader: { to: { follower: 1 } }
  - id: transfer-leader-21
    at: 6497.603ms
    transfer-leader: { to: { follower: 2 } }
  - id: transfer-leader-22
    at: 6833.648ms
    transfer-leader: { to: { follower: 1 } }
  - id: transfer-leader-23
    at: 7195.352ms
    transfer-leader: { to: { follower: 2 } }
  - id: transfer-leader-24
    at: 7520.939ms
    transfer-leader: { to: { follower: 1 } }
  - id: transfer-leader-25
    at: 7861.108ms
    transfer-leader: { to: { follower: 2 } }
liveness: { within: 15s }
sometimes: [snapshot-installed]
