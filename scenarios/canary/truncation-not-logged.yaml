# A follower overwrites conflicting entries without logging the truncation, so a restart restores
# those that were not yet overwritten.
format: 1
name: truncation-not-logged
about: A leader is cut off with many uncommitted entries, and is killed just after it truncates them.
bugs: [truncation-not-logged]
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 12, keys: 4, think: 20ms..60ms, mix: { put: 1 } }
clients: { sticky: each }
duration: 5s
faults:
  - at: 2s
    partition: { isolate: leader, for: 1500ms }
  - at: 2100ms
    load: { idle: { for: 2500ms } }
  - when: { event: log-truncated, after: 10ms }
    kill: { target: subject, restart_after: 100ms }
liveness: { within: 15s }
expect: { violation: raft, within_seeds: 100 }
