# etcd 3.4.16 acknowledged a put while it was still syncing its log. It lost power, and gave the put's revision to another write.
# Messages: 5.1s..5.2s
format: 1
name: etcd-lost-write
about: An unmodified etcd 3.4.16 with one member loses an acknowledged write in a power loss.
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
