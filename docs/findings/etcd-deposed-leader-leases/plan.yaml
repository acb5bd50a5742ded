# Shrunk from `binaries-leases`, seed 7: the violation is lease/early.
# Original failure: lease 6d709b76daa82d06 (TTL 3 s) expired early: op85 (invoked at 5.485345s) granted or renewed the lease, but op122 found the lease gone at 7.394714s
# This plan fails with the timing seed in `world_seed` below, and with few others.
format: 1
name: binaries-leases
seed: "7"
world_seed: 6
system_file: etcd
cluster: { nodes: 3, election_timeout: 500ms }
workloads:
  - { lease: { clients: 3, think: 100ms..400ms, seed: 876116527474880812 } }
  - { lock: { clients: 2, think: 100ms..300ms, seed: 2318287571325633799 } }
duration: 3.7s
faults:
  - id: disk-slow-1
    at: 2s
    disk: { slow: { target: leader, latency: 100ms..6s, for: 3499.531ms } }
liveness: { within: 20s }
