format: 1
name: hand-over-to-a-removed-member
about: The target of a leadership transfer is removed. The only remaining voter must serve again.
seed: "6"
world_seed: 2782077569868945761
cluster: { nodes: 2, network: { latency: 10ms..30ms }, disk: { sync: 100ms..200ms } }
workloads:
  - { kv: { clients: 3, keys: 4, think: 2ms..20ms, seed: 2974897774332679758 } }
duration: 6s
faults:
  - id: shrink-1
    at: 3085.17ms
    shrink: { target: { follower: 1 } }
  - id: transfer-leader-1
    at: 3662.16ms
    transfer-leader: { to: { follower: 1 } }
  - id: kill-1
    at: 3718.921ms
    kill: { target: { follower: 1 } }
  - id: transfer-leader-2
    at: 3812.275ms
    transfer-leader: { to: { follower: 1 } }
liveness: { within: 15s }
# The leader must reject both transfers, so they have no effect.
regression: { attempts: 20, faults: [shrink-1, kill-1] }
