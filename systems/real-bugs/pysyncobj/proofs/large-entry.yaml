format: 1
name: large-entry
about: An entry is larger than twice the journal.
cluster: { nodes: 3 }
workloads:
  - register: { clients: 1, keys: 1, think: 100ms, mix: { write: 1 }, value_size: 4KiB }
duration: 2s
liveness: { within: 5s }
