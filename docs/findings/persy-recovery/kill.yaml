# The violation is no-panic/panic.
format: 1
name: kill
seed: "134"
world_seed: 6015368778505196800
setup_seed: 0
system_file: persy
cluster: { nodes: 1 }
workloads:
  - register:
      clients: 1
      keys: 1
      think: 0s
      mix: { write: 1, delete: 1 }
      value_size: 12KiB..16KiB
      seed: 840955627342028149
duration: 320ms
faults:
  - id: kill-1
    when: { event: before-write, during: service, "on": n1, count: 94 }
    kill: { target: n1, restart_after: 10ms }
  - id: kill-2
    at: 300ms
    kill: { target: n1, restart_after: 10ms }
