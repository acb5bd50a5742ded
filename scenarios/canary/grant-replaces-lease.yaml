# A grant with the id of a live lease replaces that lease instead of being rejected.
format: 1
name: grant-replaces-lease
about: Clients choose the ids of their leases, and grant some of them twice.
bugs: [grant-replaces-lease]
cluster: { nodes: 3 }
workloads:
  - lease: { clients: 6, think: 10ms..50ms, requests: all }
duration: 5s
expect: { violation: lease, within_seeds: 100 }
