format: 1
name: compaction-not-synced
about: The power fails after a compaction has replaced its inputs.
cluster: { nodes: 1 }
workloads:
  - set: { clients: 1, think: 1ms, value_size: 1KiB, mix: { add: 1 } }
duration: 1s
liveness: { within: 3s, overtime: 0s }
faults:
  - when: { event: after-remove, path: "db/sstables/*.sst" }
    kill: { target: n1, power_loss: true, restart_after: 10ms }
