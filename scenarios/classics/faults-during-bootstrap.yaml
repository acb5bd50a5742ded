# yaml-language-server: $schema=../schema.json
# The first leader fails while the cluster is still being created. The cluster must nevertheless
# finish its bootstrap (KAFKA-20839, openraft #1960).
format: 1
name: faults-during-bootstrap
about: A partition and a power loss strike before or during the first election.
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 3, keys: 4, think: 20ms }
duration: 3s
faults:
  - between: 0ms..500ms
    partition: { shape: random-halves, links: all, for: 1s }
  - between: 0ms..50ms
    kill: { target: one, power_loss: true, restart_after: 100ms }
  - between: 200ms..1200ms
    kill: { target: one, power_loss: true, restart_after: 300ms }
sometimes: [node-restarted]
sensitivity: { with: { bugs: [no-dir-sync] }, violation: raft, within_seeds: 20 }
