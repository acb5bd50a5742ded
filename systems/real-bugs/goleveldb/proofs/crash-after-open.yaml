format: 1
name: crash-after-open
about: The power fails just after a recovery has replaced the manifest.
cluster: { nodes: 1 }
workloads:
  - register: { clients: 2, think: 0s..4ms }
duration: 400ms
liveness: { within: 3s, overtime: 0s }
faults:
  - { at: 100ms, kill: { target: n1, restart_after: 1ms } }
  - when: { event: after-remove, path: "db/MANIFEST-*", during: recovery }
    kill: { target: n1, power_loss: true, restart_after: 1ms }
