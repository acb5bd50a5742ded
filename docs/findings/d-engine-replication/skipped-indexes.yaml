# This plan fails with the timing seed in `world_seed` below; 0 of 5 other timing seeds fail too.
format: 1
name: d-engine-skipped-indexes
seed: "871418269699166"
world_seed: 3017703209223194769
setup_seed: 13615910464
system_file: d-engine
failover: 2s
warm_up:
  clients: 3
  writes: 429
  workload: { register: { clients: 1, keys: 1, rotate_after: 54, think: 0s, mix: { write: 1 } } }
cluster: { nodes: 3, network: { latency: 100us..400us } }
workloads:
  - register:
      clients: 6
      keys: 40
      write_once: true
      think: 0s..2s
      mix: { read: 1, write: 3 }
      seed: 2150617049200576118
clients: { timeout: 500ms }
duration: 21184.5ms
faults:
  - id: load-spike-1
    when: { event: leader-changed }
    within: 9003.6ms..15003.6ms
    load: { spike: { times: 100, for: 30ms } }
  - id: load-spike-2
    at: 5897.5ms
    load: { spike: { times: 100, for: 56.1ms } }
  - id: partition-1
    at: 5938.6ms
    partition: { isolate: leader, for: 3.065s }
  - id: load-spike-3
    at: 5938.6ms
    load: { spike: { times: 100, timeout: 2ms, for: 480ms } }
  - id: load-idle-1
    at: 6418.6ms
    load: { idle: { for: 2.52s } }
  - id: load-spike-4
    at: 8938.6ms
    load: { spike: { times: 100, for: 35ms } }
  - id: partition-2
    at: 10134.4ms
    partition: { isolate: leader, for: 4s }
  - id: kill-1
    at: 21048.6ms
    kill: { target: [n1, n2, n3], restart_after: 135.9ms }
liveness: { overtime: 180s }
