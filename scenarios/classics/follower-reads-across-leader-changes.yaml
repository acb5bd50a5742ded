# yaml-language-server: $schema=../schema.json
# A follower serves a linearizable read after it gets a read index from the leader. The leader may
# change while that request is in flight (tikv #16069, etcd #21375).
format: 1
name: follower-reads-across-leader-changes
about: Clients read from lagging followers while the leadership moves every few hundred milliseconds.
cluster: { nodes: 3 }
workloads:
  - register: { clients: 6, keys: 2, think: 10ms, mix: { get: 8, put: 2, cas: 1 } }
clients: { sticky: each }
duration: 5s
faults:
  - every: 400ms..900ms
    transfer-leader: { to: one-follower }
  - every: 1500ms
    delay: { target: followers, by: 0ms..80ms, direction: to, for: 1s }
  - at: 3s
    pause: { target: leader, for: 600ms..1200ms }
sometimes: [leader-changed]
sensitivity: { with: { bugs: [read-index-no-wait] }, violation: linearizable, within_seeds: 20 }
