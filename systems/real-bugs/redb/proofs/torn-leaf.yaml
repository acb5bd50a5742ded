format: 1
name: torn-leaf
about: The power fails during commits of leaves whose offsets fill more than a sector.
cluster: { nodes: 1 }
workloads:
  - register: { clients: 2, think: 0s..1ms, write_once: true, mix: { write: 1 } }
duration: 2s
liveness: { within: 3s, overtime: 0s }
faults:
  - when: { event: before-sync, during: service, count: 4, after: 200us }
    within: 700ms..2s
    repeat: 20
    disk: { torn-write: { target: n1, restart_after: 1ms } }
