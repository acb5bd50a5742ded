# A deposed leader receives a snapshot that conflicts with its log, and loses power before
# installing it. The entries that it acknowledged must survive. This is an openraft 0.10 bug: see
# docs/findings/openraft-truncate-before-snapshot.
format: 1
name: truncated-before-snapshot
about: A replaced leader with a long uncommitted log loses power while it installs a snapshot.
seed: "13"
world_seed: 3602088349785984597
cluster: { nodes: 3, eager_elections: true, snapshot_every: 10 }
workloads:
  - { kv: { clients: 9, keys: 4, think: 200ms..600ms, mix: { get: 1, put: 8 }, seed: 8612678713815127458 } }
clients: { timeout: 100ms }
duration: 4s
faults:
  - id: message-hold-1
    as: old
    at: 1s
    message: { hold: { response: Append, to: leader, for: 2.5s } }
  - id: load-spike-1
    at: 1s
    load: { spike: { times: 20, for: 700ms } }
  - id: message-drop-1
    at: 1.1s
    message: { drop: { request: Append, from: { as: old }, for: 2s } }
  - id: partition-1
    at: 1.7s
    partition: { isolate: { as: old }, for: 1202.907ms }
  - id: failpoint-1
    at: 2s
    failpoint:
      point: during-snapshot-install
      target: { as: old }
      action: power-loss
      for: 2s
      restart_after: 100ms
liveness: { within: 20s }
regression:
  attempts: 5
  violation: raft/committed-lost
  failed: 16
  timings: 20
  faults: [message-hold-1, load-spike-1, message-drop-1, partition-1, failpoint-1]
  after_startup: true
