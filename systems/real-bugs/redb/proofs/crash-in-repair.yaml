format: 1
name: crash-in-repair
about: The server is killed in a commit, and again in the repair.
cluster: { nodes: 1 }
workloads:
  - register: { clients: 2, think: 0s..1ms, write_once: true, mix: { write: 1 } }
duration: 400ms
liveness: { within: 3s, overtime: 0s }
faults:
  - when: { event: after-write, during: service }
    within: 100ms..200ms
    kill: { target: n1, restart_after: 1ms }
  - when: { event: before-write, during: recovery, count: 3 }
    kill: { target: n1, restart_after: 1ms }
