# A leader misses the responses to entries that its followers later commit. It is then cut off, and
# collects more entries than its successor, whose snapshot therefore ends inside that tail.
format: 1
name: swarm-long-tail
about: A replaced leader with a long uncommitted log loses power while it installs a snapshot.
cluster: { nodes: 3, snapshot_every: 10, eager_elections: true }
workloads:
  - kv: { clients: 9, keys: 4, think: 200ms..600ms, mix: { put: 8, get: 1 } }
clients: { timeout: 100ms }
duration: 4s
faults:
  - { at: 1s, as: old, message: { hold: { response: Append, to: leader, for: 2500ms } } }
  - { at: 1s, load: { spike: { times: 20, for: 700ms } } }
  - { at: 1100ms, message: { drop: { request: Append, from: { as: old }, for: 2s } } }
  - { at: 1700ms, partition: { isolate: { as: old }, for: 900ms..1300ms } }
  - at: 2s
    failpoint: { point: during-snapshot-install, target: { as: old }, action: power-loss, for: 2s, restart_after: 100ms }
swarm:
  pick: 1..2
  kinds: [message-delay, message-hold, kill, disk-slow, disk-torn-write, snapshot]
  fault_free: 70%
liveness: { within: 20s }
sometimes: [log-truncated, snapshot-installed, failpoint-hit]
