# Reduced from `binaries-swarm`, seed 48: the violation is no-panic/panic.
# Original failure: n1 panicked: assertion failed: Page expected to be: 10, but self identifies as 0
# This plan fails with the timing seed in `world_seed` below, and with about one in ten others.
format: 1
name: etcd-failed-commit
seed: "9"
world_seed: 4370260408859005641
ticks: true
system_file: etcd
params: { backend_batch_limit: "10000", compaction_batch_limit: "1000" }
cluster: { nodes: 1, election_timeout: 500ms }
workloads:
  - { kv: { clients: 2, keys: 4, think: 50ms..150ms, mix: { get: 1, put: 4 }, seed: 4594075233801012045 } }
duration: 4s
faults:
  - id: disk-io-error-1
    when: { event: before-sync, path: etcd/member/snap/db, during: service }
    within: 1.5s..3s
    disk: { io-error: { target: n1, for: 50ms, restart_after: 100ms } }
liveness: { overtime: 180s }
exam: [power-loss]
