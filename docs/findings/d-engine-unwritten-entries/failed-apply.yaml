# The violation is liveness/not-served. `squall verify` fails with 4 of 4 timings.
format: 1
name: failed-apply
seed: "1"
world_seed: 1
system_file: d-engine
cluster: { nodes: 3 }
workloads:
  - register: { clients: 1, keys: 1, think: 0s..200ms, mix: { write: 1 }, seed: 1 }
duration: 3s
faults:
  - id: disk-io-error-1
    when: { event: before-write, path: db/state_machine/wal.log, during: service }
    disk: { io-error: { target: subject, operations: [write], once: true, for: 10ms } }
