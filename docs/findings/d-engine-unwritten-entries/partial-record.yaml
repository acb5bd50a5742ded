# The violation is linearizable/no-order. `squall verify` fails with 4 of 4 timings.
format: 1
name: partial-record
seed: "1"
world_seed: 1
system_file: d-engine
cluster: { nodes: 3 }
workloads:
  - register: { clients: 1, keys: 1, write_once: true, think: 0s..100ms, mix: { write: 1 }, value_size: 5000B, seed: 1 }
duration: 3s
faults:
  - { id: disk-full-1, at: 2s, disk: { full: { target: [n1, n2, n3], for: 300ms } } }
  - { id: kill-1, at: 2.9s, kill: { target: [n1, n2, n3], restart_after: 10ms } }
