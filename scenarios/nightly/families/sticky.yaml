# Models a load balancer with sticky sessions: partitioned nodes and deposed leaders keep receiving
# requests.
format: 1
name: sticky
about: Each client stays with one node while nodes are partitioned, killed and paused.
cluster: { nodes: 3..5 }
clients: { sticky: each, timeout: 3s }
workloads:
  - kv: { clients: 5, keys: 3 }
  - session: { clients: 2, keys: 2 }
  - watch: { clients: 2 }
  - lock: { clients: 2, ttl: 1 }
duration: 15s
swarm: { pick: 1..3, families: [network, process, clock] }
sometimes: [leader-changed, write-during-partition]
