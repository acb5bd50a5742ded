# squall sweep scenarios/binaries/locks.yaml --system systems/etcd.yaml
format: 1
name: binaries-locks
about: Clients compete for a lock on one node while some of them pause or crash.
cluster: { nodes: 1, election_timeout: 500ms }
workloads:
  - lock: { clients: 4, think: 50ms..200ms }
duration: 12s
faults:
  - { every: 1s..3s, pause: { target: { clients: 1 }, for: 500ms..4s } }
  - { every: 2s..5s, kill: { target: { clients: 1 }, restart_after: 500ms } }
liveness: { within: 15s }
sometimes: [lock-acquired, lease-expired]
