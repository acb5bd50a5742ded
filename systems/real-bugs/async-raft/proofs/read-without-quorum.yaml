format: 1
name: read-without-quorum
about: An isolated leader serves reads after it was replaced.
cluster: { nodes: 3 }
workloads:
  - register: { clients: 3, keys: 1, think: 100ms }
clients: { sticky: each, timeout: 300ms }
phases:
  - { name: writes, duration: 2s }
  - name: failover
    duration: 2s
    load: idle
    faults:
      - { at: 700ms, partition: { isolate: leader, for: 3s } }
  - { name: reads, duration: 1500ms }
liveness: { within: 10s }
