# Shrunk from `binaries-single-node`, seed 19: the violation is linearizable/duplicate-revision.
# Original failure: op207 and op215 were both acknowledged as the write of revision 71
# This plan fails with the timing seed in `world_seed` below; 8 of 20 other timing seeds fail too.
format: 1
name: binaries-single-node
seed: "19"
world_seed: 1
system_file: etcd
cluster: { nodes: 1, election_timeout: 500ms, snapshot_every: 100, disk: { sync: 1ms..20ms } }
workloads:
  - { kv: { clients: 1, keys: 4, think: 10ms..60ms, seed: 6222725726346222079 } }
duration: 6s
faults:
  - id: kill-1
    when: { event: write-acknowledged, count: 30 }
    repeat: 3
    kill: { target: n1, power_loss: true, restart_after: 100ms }
  - id: kill-2
    at: 3046.331ms
    kill: { target: n1, restart_after: 100ms }
liveness: { within: 15s }
