# squall sweep scenarios/binaries/single-node.yaml --system systems/etcd.yaml
format: 1
name: binaries-single-node
about: One node is killed and loses power while clients read and write.
cluster: { nodes: 1, election_timeout: 500ms, snapshot_every: 100, disk: { sync: 1ms..20ms } }
workloads:
  - kv: { clients: 4, keys: 4, think: 10ms..60ms }
duration: 8s
faults:
  - { every: 2s..4s, kill: { target: one, restart_after: 100ms } }
  - when: { event: write-acknowledged, count: 30 }
    repeat: 3
    kill: { target: one, power_loss: true, restart_after: 100ms }
liveness: { within: 15s }
sometimes: [node-restarted, outcome-unknown]
