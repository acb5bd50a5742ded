# squall sweep scenarios/binaries/watches.yaml --system systems/etcd.yaml
format: 1
name: binaries-watches
about: Clients open and resume watches while nodes restart, pause and are partitioned.
cluster: { nodes: 3, election_timeout: 500ms, snapshot_every: 100 }
workloads:
  - kv: { clients: 2, keys: 4, think: 20ms..100ms }
  - watch: { clients: 3, duration: 200ms..1s }
duration: 5s
swarm: { pick: 1..2, kinds: [kill, pause, partition, reset-connections] }
liveness: { within: 15s }
sometimes: [watch-event, node-restarted]
