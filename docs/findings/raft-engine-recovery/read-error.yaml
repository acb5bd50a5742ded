# The violation is linearizable/no-order.
# The log is longer than a block, because the read of its header puts the first block in the cache.
format: 1
name: read-error
seed: "1"
world_seed: 3
system_file: raft-engine
cluster: { nodes: 1 }
workloads:
  - set: { clients: 1, keys: 1, think: 10ms, mix: { add: 1 }, value_size: 5000B, seed: 1 }
duration: 200ms
faults:
  - id: kill-1
    at: 150ms
    kill: { target: n1, restart_after: 5ms }
  - id: disk-io-error-1
    at: 150ms
    disk: { io-error: { target: n1, operations: [read], rate: 25%, once: true, for: 50ms, restart_after: 1ms } }
