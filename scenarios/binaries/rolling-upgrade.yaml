# squall run scenarios/binaries/rolling-upgrade.yaml --system systems/etcd-upgrade.yaml
format: 1
name: binaries-rolling-upgrade
about: Three nodes are upgraded one at a time under load, and then all lose power.
system_file: etcd-upgrade
cluster: { nodes: 3, election_timeout: 500ms, snapshot_every: 50 }
workloads:
  # Without compactions, which would trigger a bug in etcd 3.4 and 3.5: see transactions.yaml.
  - kv: { clients: 3, keys: 4, think: 50ms..150ms, mix: { get: 4, put: 3, delete: 1, txn: 3, range: 2 } }
  - lease: { clients: 1 }
duration: 13s
faults:
  - at: 2s
    rolling-restart: { upgrade: true, order: random, grace: 1s, down: 100ms, gap: 200ms..1s }
  - { at: 11s, kill: { target: all, power_loss: true, restart_after: 500ms } }
liveness: { within: 15s }
sometimes: [leader-changed, node-restarted]
