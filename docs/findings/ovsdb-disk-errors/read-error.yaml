format: 1
name: ovsdb-read-error
about: All servers are killed, and one read of each fails while it starts again.
seed: "21"
world_seed: 5870781818048947834
setup_seed: 0
system_file: ovsdb
failover: 1.3s
warm_up: { clients: 3, workload: { register: { clients: 1, keys: 1, rotate_after: 8, think: 0s, mix: { write: 1 } } } }
cluster: { nodes: 3, network: { latency: 500us..2ms }, disk: { sync: 6ms..24ms } }
workloads:
  - set:
      clients: 6
      keys: 8
      rotate_after: 10
      think: 0s..1.3s
      mix: { add: 3, read: 1 }
      value_size: 1125B..1500B
      seed: 7255351163128361894
clients: { timeout: 525ms }
duration: 2.4s
faults:
  - id: kill-1
    at: 2226.9ms
    kill: { target: [n1, n2, n3], restart_after: 84.3ms }
  - id: disk-io-error-1
    at: 2226.9ms
    disk:
      io-error: { target: [n1, n2, n3], operations: [read], rate: 20%, once: true, for: 1424.8ms, restart_after: 1ms }
liveness: { overtime: 180s }
