format: 1
name: zookeeper-unsynced-log
about: A node is killed before the first sync of a log file, restarts, and later loses power.
seed: "0"
world_seed: 6015368778505196800
setup_seed: 0
system_file: zookeeper
failover: 2s
params: { reads: after-write }
cluster: { nodes: 3, network: { latency: 100us..400us }, disk: { sync: 100us..400us } }
workloads:
  - { register: { clients: 1, keys: 1, think: 100ms, seed: 840955627342028149 } }
duration: 4s
faults:
  - id: kill-1
    when: { event: before-sync, path: "db/version-2/log.*", "on": n1 }
    within: 1s..2.5s
    kill: { target: subject, restart_after: 100ms }
  - id: kill-2
    at: 1s
    kill: { target: n1, restart_after: 100ms }
  - id: disk-lose-unsynced-1
    at: 3.5s
    disk: { lose-unsynced: { target: n1, restart_after: 100ms } }
