# A follower reuses the number of a forwarded request that its caller abandoned, so the leader's
# late response goes to another caller.
format: 1
name: forward-number-reused
about: Clients time out while the leader delays its responses to forwarded writes.
bugs: [forward-number-reused]
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 3, keys: 4, think: 5ms, mix: { put: 3, get: 1 } }
clients: { sticky: each, timeout: 200ms }
duration: 5s
faults:
  - every: 600ms..800ms
    failpoint: { point: before-reply, target: leader, action: delay, by: 210ms..240ms, times: 3, for: 300ms }
liveness: { within: 15s }
expect: { violation: revisions, within_seeds: 100 }
