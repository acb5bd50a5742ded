# Uses all services at once. scenarios/record/service.yaml runs similar workloads against a real
# etcd.
format: 1
name: service
about: All etcd services and the greeting service, under a few faults.
cluster: { nodes: 3, snapshot_every: 200 }
workloads:
  - kv: { clients: 2, keys: 5, think: 10ms..40ms }
  - txn: { clients: 1, keys: 5, think: 20ms..60ms }
  - watch: { clients: 2, progress: false }
  - lease: { clients: 2 }
  - lock: { clients: 2, names: 1 }
  - election: { clients: 2 }
  - membership: { clients: 1 }
  - hello: { clients: 1, rate: 10/s }
duration: 10s
faults:
  - every: 3s..5s
    kill: { target: one, power_loss: true, restart_after: 300ms..1s }
  - every: 3s..5s
    partition: { isolate: leader, for: 500ms..2s }
  - every: 2s..4s
    pause: { target: one, for: 300ms..1s }
liveness: { within: 15s }
sometimes: [leader-changed, watch-event, watch-resumed, lease-expired, lock-acquired]
