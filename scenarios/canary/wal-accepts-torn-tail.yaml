# Recovery does not verify the checksums of log records, so it accepts a record that a power loss
# tore.
format: 1
name: wal-accepts-torn-tail
about: Nodes with slow disks lose power while they write large records.
bugs: [wal-accepts-torn-tail]
cluster: { nodes: 3, disk: { sync: 10ms..40ms } }
workloads:
  - kv: { clients: 6, keys: 4, think: 5ms, mix: { put: 4, range: 1 }, large: 80% }
duration: 15s
faults:
  - every: 600ms..1500ms
    kill: { target: one, power_loss: true, restart_after: 50ms..300ms }
liveness: { within: 15s }
expect: { violation: raft, within_seeds: 100 }
