# squall sweep scenarios/binaries/leases.yaml --system systems/etcd.yaml
format: 1
name: binaries-leases
about: Clients hold leases and locks while the disk of the leader is slow.
cluster: { nodes: 3, election_timeout: 500ms }
workloads:
  - lease: { clients: 4, think: 100ms..400ms }
  - lock: { clients: 2, think: 100ms..300ms }
duration: 12s
faults:
  - { between: 2s..6s, disk: { slow: { target: leader, latency: 100ms..6s, for: 1s..5s } } }
liveness: { within: 20s }
sometimes: [leader-changed, lock-acquired]
