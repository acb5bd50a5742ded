format: 1
name: torn-commit
about: The power fails during commits that use new pages.
cluster: { nodes: 1 }
workloads:
  - register: { clients: 2, think: 0s..1ms, write_once: true, value_size: 3000, mix: { write: 1 } }
duration: 600ms
liveness: { within: 3s, overtime: 0s }
faults:
  - when: { event: before-sync, during: service, count: 4, after: 200us }
    repeat: 20
    kill: { target: n1, power_loss: true, restart_after: 1ms }
