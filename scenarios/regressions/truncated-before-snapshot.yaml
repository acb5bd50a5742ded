# A deposed leader receives a snapshot that conflicts with its log, and loses power before
# installing it. The entries that it acknowledged must survive. This is an openraft 0.10 bug: see
# docs/findings/openraft-truncate-before-snapshot.
format: 1
name: truncated-before-snapshot
seed: "200"
world_seed: 3
cluster:
  nodes: 3
  heartbeat: 100ms
  election_timeout: 300ms..600ms
  snapshot_every: 10
  network: { latency: 1ms..8ms }
  disk: { sync: 2ms }
workloads:
  - { kv: { clients: 30, keys: 4, think: 1ms..300ms, mix: { put: 1 }, seed: 9164434812270140324 } }
duration: 9s
faults:
  - id: partition-2
    at: 4786.651ms
    partition: { isolate: leader, direction: from, for: 1322.837ms }
  - id: failpoint-3
    at: 5561.36ms
    failpoint:
      point: during-snapshot-install
      target: [n1, n2, n3]
      action: power-loss
      for: 1.5s
      restart_after: 300ms
  - id: failpoint-4
    at: 7254.066ms
    failpoint:
      point: during-snapshot-install
      target: [n1, n2, n3]
      action: power-loss
      for: 1.5s
      restart_after: 300ms
  - id: partition-3
    at: 7420.693ms
    partition: { isolate: leader, for: 953.986ms }
liveness: { heal: all, within: 15s }
