format: 1
name: growth
about: The power fails during the commit that follows a growth of the file.
cluster: { nodes: 1 }
workloads:
  - register: { clients: 2, think: 0s..1ms, write_once: true, value_size: 16384, mix: { write: 1 } }
duration: 1500ms
liveness: { within: 3s, overtime: 0s }
faults:
  - when: { event: after-truncate, during: service, after: 1ms }
    repeat: 5
    kill: { target: n1, power_loss: true, restart_after: 1ms }
