format: 1
name: minio-power-loss
seed: "2"
world_seed: 5808617378111329696
setup_seed: 0
ticks: true
system_file: minio
node_roles: [server, server, server, server]
failover: 15s
cluster: { nodes: 4 }
workloads:
  - script:
      ops:
        - { client: 1, at: 0s, op: { key: k1, op: read, workload: register } }
        - { client: 1, at: 8s, op: { key: k1, op: write, value: "7", workload: register } }
duration: 9s
faults:
  - id: kill-1
    at: 8.5s
    kill: { target: [n1, n2, n3, n4], power_loss: true, restart_after: 100ms }
liveness: { within: 46s, overtime: 180s }
