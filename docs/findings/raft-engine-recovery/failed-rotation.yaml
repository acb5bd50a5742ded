# The violation is no-panic/refusal. `squall verify` fails with 4 of 4 timings.
format: 1
name: failed-rotation
seed: "1"
world_seed: 1
system_file: raft-engine
cluster: { nodes: 1 }
workloads:
  - set: { clients: 1, keys: 1, think: 0s..20ms, mix: { add: 1 }, value_size: 1000B, seed: 1 }
duration: 1s
faults:
  - id: stop-1
    at: 100ms
    stop: { target: n1, grace: 50ms, restart_after: 100ms }
  - id: disk-full-1
    at: 180ms
    disk: { full: { target: n1, for: 600ms } }
  - id: kill-1
    at: 900ms
    kill: { target: n1, restart_after: 10ms }
