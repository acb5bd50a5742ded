# yaml-language-server: $schema=../schema.json
# Each fault has a trigger and a kind. `at` fires once, `every` repeatedly, and `between` once at a
# random time. After `duration`, all faults are healed, and every client must be served within
# `liveness.within`.
format: 1
name: 02-partition
about: A leader is cut off from its peers, but not from its clients. It must not serve reads.
cluster: { nodes: 5 }
workloads:
  - register: { clients: 5, keys: 3, think: 10ms }
duration: 12s
faults:
  - at: 2s
    partition: { isolate: leader, for: 2s }
  - every: 3s..5s
    partition: { isolate: one, direction: to, for: 500ms..1500ms } # the node can send, but not receive
liveness: { within: 10s }
sometimes: [leader-changed, write-during-partition]
