# Shrunk from `swarm`, seed 759615158465081: the violation is linearizable/no-order.
# This plan fails with the timing seed in `world_seed` below; 1 of 1 other timing seeds fail too.
format: 1
name: swarm
seed: "759615158465081"
world_seed: 474462871348483497
setup_seed: 11868986851
system_file: d-engine
failover: 2s
warm_up: { clients: 3, workload: { register: { clients: 1, keys: 1, rotate_after: 54, think: 0s, mix: { write: 1 } } } }
cluster: { nodes: 3, network: { latency: 500us..2ms }, disk: { sync: 6ms..24ms } }
workloads:
  - { register: { clients: 4, write_once: true, think: 0s..1.332s, seed: 3520889869187411242 } }
clients: { timeout: 2s }
duration: 5.3s
faults:
  - id: kill-1
    when: { event: after-reply, count: 8 }
    within: 5081.2ms..5.3s
    kill: { target: { follower: 2 }, restart_after: 3440.5ms }
  - id: kill-2
    when: { event: after-reply, count: 8 }
    within: 5081.2ms..5.3s
    kill: { target: { follower: 1 }, restart_after: 68.6ms }
  - id: kill-3
    when: { event: after-reply, count: 8 }
    within: 5081.2ms..5.3s
    kill: { target: leader, restart_after: 68.6ms }
  - id: partition-1
    at: 5081.2ms
    partition: { isolate: { follower: 1 }, for: 473.3ms }
  - id: disk-slow-1
    at: 5081.2ms
    disk: { slow: { target: leader, latency: 214.6ms, for: 473.3ms } }
  - id: load-spike-1
    at: 5081.2ms
    load: { spike: { times: 100, for: 473.3ms } }
liveness: { overtime: 180s }
