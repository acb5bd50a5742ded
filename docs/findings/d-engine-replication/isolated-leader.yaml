# The violation is linearizable/no-order. `squall verify` fails with 4 of 6 timings.
format: 1
name: isolated-leader
seed: "1"
world_seed: 1
system_file: d-engine
cluster: { nodes: 3 }
workloads:
  - register: { clients: 3, keys: 1, write_once: true, think: 0s..500ms, mix: { write: 1 }, seed: 1 }
duration: 13s
faults:
  - id: partition-1
    at: 2s
    partition: { isolate: leader, for: 2s }
  - id: partition-2
    when: { event: leader-changed }
    partition: { isolate: subject, for: 8s }
