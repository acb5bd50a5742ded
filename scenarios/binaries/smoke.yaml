# squall run scenarios/binaries/smoke.yaml --system systems/etcd.yaml
format: 1
name: binaries-smoke
about: Three nodes lose their leader to a kill, a partition and a power loss.
cluster: { nodes: 3, election_timeout: 500ms }
workloads:
  # Without compactions, which would trigger a bug in etcd 3.4 and 3.5: see transactions.yaml.
  - kv: { clients: 3, keys: 4, think: 50ms..150ms, mix: { get: 4, put: 3, delete: 1, txn: 3, range: 2 } }
  - watch: { clients: 1, progress: false }
duration: 8s
faults:
  - { at: 2s, kill: { target: leader, restart_after: 1s } }
  - { at: 4s, partition: { isolate: leader, for: 1500ms } }
  - { at: 6500ms, kill: { target: leader, power_loss: true, restart_after: 500ms } }
liveness: { within: 15s }
sometimes: [leader-changed, node-restarted, watch-event]
