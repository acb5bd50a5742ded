format: 1
name: torn-append
about: The power fails while a large value is being synced.
cluster: { nodes: 1 }
workloads:
  - register: { clients: 2, think: 0s..4ms, value_size: 3000 }
duration: 200ms
liveness: { within: 3s, overtime: 0s }
faults:
  - when: { event: before-sync, count: 3, after: 200us }
    kill: { target: n1, power_loss: true, restart_after: 1ms }
