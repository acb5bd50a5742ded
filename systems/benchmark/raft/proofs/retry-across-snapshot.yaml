format: 1
name: retry-across-snapshot
about: A snapshot falls between a write and its retry, and all nodes restart from it.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 8, keys: 8, think: 1ms, mix: { add: 20, read: 1 } }
duration: 2200ms
faults:
  - when: { event: building, after: 0ms }
    reset-connections: { target: all }
  - when: { event: building, after: 300ms }
    restart: { target: all }
