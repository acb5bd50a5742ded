# Fails: see docs/notes/redis-sentinel-lost-writes/README.md.
format: 1
name: redis-isolated-primary
about: The primary loses contact with the replicas and sentinels, but not with its clients.
system: generic
workloads:
  - set: { clients: 1, keys: 1, think: 100ms..200ms, consistency: eventual, settle: 3s }
duration: 5s
faults:
  - { at: 1s, partition: { isolate: { role: primary }, for: 4s } }
sometimes: [failover]
