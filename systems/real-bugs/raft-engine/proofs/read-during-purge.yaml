format: 1
name: read-during-purge
about: Readers stall between finding an entry's position and reading it, while old files are rewritten.
cluster: { nodes: 1 }
workloads:
  - register: { clients: 2, keys: 2, think: 0s..1ms, value_size: 4000, mix: { write: 1 } }
  - set: { clients: 4, keys: 16, think: 0s..20ms, mix: { add: 1, read: 1 } }
duration: 4s
liveness: { within: 3s, overtime: 0s }
faults:
  - { at: 300ms, preempt: { target: n1, functions: 'SinglePipe.*(read_bytes|get_fd)', at: [locks, atomics, stores], stall: 200ms..300ms, for: 3500ms } }
