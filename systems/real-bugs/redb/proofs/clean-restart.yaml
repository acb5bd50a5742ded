format: 1
name: clean-restart
about: A repair lets the file shrink, and the server then stops gracefully.
cluster: { nodes: 1 }
workloads:
  - register: { clients: 2, think: 0s..1ms }
duration: 500ms
liveness: { within: 3s, overtime: 0s }
faults:
  - { at: 50ms, kill: { target: n1, restart_after: 1ms } }
  - { at: 300ms, stop: { target: n1, grace: 100ms, restart_after: 1ms } }
