# Fails with valkey.yaml, whose primaries acknowledge a write before their replicas have it.
format: 1
name: stores-failover
about: One node loses contact with the others, but not with the clients.
system: generic
workloads:
  - register: { clients: 3, write_once: true, think: 50ms }
duration: 5s
faults:
  - { at: 500ms, partition: { isolate: n1, for: 4s } }
