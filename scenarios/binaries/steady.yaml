# squall run scenarios/binaries/steady.yaml --system systems/etcd.yaml
format: 1
name: binaries-steady
about: Three nodes serve 100 gets and puts a second without faults, to measure the cost of a run.
cluster: { nodes: 3, heartbeat: 100ms, election_timeout: 1s, snapshot_every: 100000, network: { latency: 1ms..5ms }, disk: { sync: 1ms..5ms } }
workloads:
  - kv: { clients: 4, keys: 4, rate: 100/s, large: 0%, mix: { get: 1, put: 1 } }
duration: 30s
