format: 1
name: proof-05
about: Replicas restart with large records in their journals.
workloads:
  - register: { clients: 2, keys: 8, think: 100ms, value_size: 5000 }
duration: 1500ms
faults:
  - at: 1200ms
    restart: { target: { role: replica } }
