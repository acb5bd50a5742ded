# A ticket counter that is broken by design: a fixed primary with asynchronous backups.
# Run it to see a linearizability violation:
#   squall run scenarios/tutorial/00-broken-store.yaml
format: 1
name: 00-broken-store
about: Two primaries on opposite sides of a partition issue the same tickets.
system: primary-backup
cluster: { nodes: 3, network: { latency: 1ms..5ms } }
workloads:
  - tickets: { clients: 4, think: 20ms }
duration: 6s
faults:
  - at: 2s
    partition: { isolate: n1, links: all, for: 2s }
liveness: { within: 5s }
expect: { violation: tickets, within_seeds: 1 }
