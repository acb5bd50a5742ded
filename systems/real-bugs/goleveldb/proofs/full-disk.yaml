format: 1
name: full-disk
about: The disk is full for a while, and the server is not restarted.
cluster: { nodes: 1 }
workloads:
  - register: { clients: 2, think: 0s..4ms, value_size: 1000 }
duration: 400ms
liveness: { within: 3s, overtime: 0s }
faults:
  - { at: 100ms, disk: { full: { target: n1, for: 100ms } } }
