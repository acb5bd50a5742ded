# A leader uses its applied index as the read index, so a read can miss a write that a follower has
# already applied and returned.
format: 1
name: read-index-from-applied
about: The leader is slow to apply entries while clients read from every node.
bugs: [read-index-from-applied]
cluster: { nodes: 3 }
workloads:
  - register: { clients: 9, keys: 1, think: 5ms..20ms, mix: { get: 8, put: 1 } }
clients: { sticky: each }
duration: 4s
faults:
  - every: 500ms..700ms
    failpoint: { point: before-apply, target: leader, action: delay, by: 200ms..300ms, for: 300ms }
liveness: { within: 15s }
expect: { violation: linearizable, within_seeds: 100 }
