# yaml-language-server: $schema=../schema.json
# The removal of a healthy member is requested while most of the others are down. It must wait for
# a quorum, and must not lose acknowledged writes (nats-server #7545).
format: 1
name: removal-during-an-outage
about: Three of five nodes lose power, and the removal of a fourth is requested.
cluster: { nodes: 5, disk: { sync: 10ms..40ms } }
workloads:
  - kv: { clients: 4, keys: 6, think: 20ms }
duration: 6s
faults:
  - at: 1500ms
    partition: { isolate: n1, links: all, for: 2s }
  - at: 1700ms
    kill: { target: [n1, n2, n3], power_loss: true, restart_after: 1500ms }
  - at: 1900ms
    shrink: { target: n4 }
liveness: { within: 20s }
sometimes: [member-removed]
sensitivity: { with: { bugs: [recover-one-too-few] }, violation: raft, within_seeds: 20 }
