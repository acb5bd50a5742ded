# yaml-language-server: $schema=../schema.json
# A node leads just long enough to append an entry that no other node receives. If the next leader
# limits its batches by size, it must still reach and replace that entry (yugabyte-db #32876).
format: 1
name: short-lived-leaders-with-large-values
about: Each new leader is cut off at once, while clients write values of up to 256 KiB.
cluster: { nodes: 3 }
workloads:
  - register: { clients: 4, keys: 3, think: 60ms, mix: { put: 3, get: 1 }, value_size: 1KiB..256KiB }
duration: 6s
faults:
  - at: 1500ms
    partition: { isolate: leader, for: 1300ms }
  - when: { event: leader-changed }
    repeat: 2
    partition: { isolate: subject, direction: from, for: 1200ms }
sometimes: [log-truncated]
sensitivity: { with: { bugs: [keep-conflicting-suffix] }, violation: raft, within_seeds: 20 }
