# Shrunk from `d-engine-longer-log`, seed 1: the violation is liveness/not-served.
# Original failure: c1 was not served within 10 s of the end of the faults at 3.000000s
# This plan fails with the timing seed in `world_seed` below; 5 of 20 other timing seeds fail too.
format: 1
name: d-engine-longer-log
seed: "1"
world_seed: 8467144129071614358
system: generic
system_file: d-engine
cluster: { nodes: 3 }
workloads:
  - script:
      clients: 1
      ops:
        - { client: 1, at: 200ms, op: { key: k1, op: write, value: "1001", workload: register } }
        - { client: 1, at: 909.62ms, op: { key: k1, op: write, value: "2001", workload: register } }
        - { client: 1, at: 1616.551ms, op: { key: k1, op: write, value: "3001", workload: register } }
        - { client: 1, at: 1901.266ms, op: { key: k1, op: write, value: "4001", workload: register } }
        - { client: 1, at: 2126.978ms, op: { key: k1, op: write, value: "5001", workload: register } }
duration: 2.3s
faults:
  - id: partition-1
    at: 2s
    partition: { isolate: leader, for: 500ms }
  - id: kill-1
    at: 2.2s
    kill: { target: [n1, n2, n3], restart_after: 200ms }
checkers: [liveness]
