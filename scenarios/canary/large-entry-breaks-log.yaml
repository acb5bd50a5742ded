# A log segment that is enlarged for one large entry records the default size, so recovery rejects
# it as corrupt.
format: 1
name: large-entry-breaks-log
about: Nodes restart while clients write values that are larger than a log segment.
bugs: [large-entry-breaks-log]
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 2, keys: 3, think: 100ms, value_size: 20KiB..32KiB, mix: { put: 1, get: 1 } }
duration: 3s
faults:
  - at: 2s
    restart: { target: one }
liveness: { within: 5s }
expect: { violation: no-panic, within_seeds: 100 }
