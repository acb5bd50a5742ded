format: 1
name: torn-batch
about: The power fails while entries of several sectors are being synced.
cluster: { nodes: 1 }
workloads:
  - register: { clients: 1, think: 0s..1ms, write_once: true, value_size: 1200, mix: { write: 1 } }
clients: { timeout: 50ms }
duration: 2s
liveness: { within: 3s, overtime: 0s }
faults:
  - when: { event: before-sync, path: "db/*.raftlog", during: service, count: 2, after: 200us }
    repeat: 20
    kill: { target: n1, power_loss: true, restart_after: 1ms }
