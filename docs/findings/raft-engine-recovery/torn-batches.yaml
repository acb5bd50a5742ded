# The violation is no-panic/panic. It is rare, so the power fails 40 times.
format: 1
name: torn-batches
seed: "1"
world_seed: 8467144129071614358
setup_seed: 0
system_file: raft-engine
cluster: { nodes: 1, disk: { sync: 4ms } }
workloads:
  - register:
      clients: 3
      write_once: true
      think: 0s
      mix: { write: 1 }
      value_size: 1100B
      seed: 1836436179268800184
clients: { timeout: 30ms }
duration: 3s
faults:
  - id: kill-1
    when: { event: before-sync, path: "db/*.raftlog", during: service, count: 4, after: 200us }
    repeat: 40
    kill: { target: n1, power_loss: true, restart_after: 1ms }
liveness: { within: 3s }
