format: 1
name: crash-in-rewrite
about: The server is killed between two batches of a rewrite of the rewritten entries.
cluster: { nodes: 1 }
workloads:
  - register: { clients: 8, keys: 32, think: 0s..1ms, value_size: 300, mix: { write: 1 } }
  - set: { clients: 1, keys: 2, think: 40ms..60ms, value_size: 7000, mix: { add: 1 } }
clients: { timeout: 50ms }
duration: 6s
liveness: { within: 3s, overtime: 0s }
faults:
  - when: { event: after-write, path: "db/*.rewrite", during: service, count: 3 }
    within: 2s..6s
    repeat: 30
    kill: { target: n1, restart_after: 1ms }
