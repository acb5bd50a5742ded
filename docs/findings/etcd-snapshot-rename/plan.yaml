format: 1
name: etcd-snapshot-rename
about: A follower installs a snapshot and then loses power.
seed: "0"
world_seed: 1
setup_seed: 0
system_file: etcd
cluster: { nodes: 3, election_timeout: 500ms..1s, snapshot_every: 100, network: { latency: 100us..400us } }
workloads:
  - { kv: { clients: 3, think: 20ms, mix: { put: 1 }, seed: 1 } }
clients: { timeout: 200ms }
duration: 6s
faults:
  - id: kill-1
    at: 100ms
    kill: { target: n2, restart_after: 4.9s }
  # A restart discards the entries before the last snapshot, so n2 need not fall 5,000 entries behind.
  - id: kill-2
    at: 3.5s
    kill: { target: [n1, n3], restart_after: 50ms }
  - id: disk-lose-unsynced-1
    at: 5.5s
    disk: { lose-unsynced: { target: n2, restart_after: 50ms } }
  # A sync of a newly written block would make the rename durable too.
  - id: load-idle-1
    at: 4.8s
    load: { idle: { for: 1s } }
