# Reduced from a failure of `binaries-swarm`: the violation is lease/remaining-ttl-too-high.
format: 1
name: etcd-unbounded-ttl
world_seed: 1
system_file: etcd
cluster: { nodes: 3, election_timeout: 500ms, disk: { sync: 1ms..10ms } }
workloads:
  - { lease: { clients: 12, think: 20ms..100ms, seed: 1 } }
duration: 2s
faults:
  - { id: kill-1, at: 1s, kill: { target: leader, restart_after: 50ms } }
liveness: { within: 20s }
