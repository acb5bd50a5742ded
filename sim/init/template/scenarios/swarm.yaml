format: 1
name: swarm
about: Each seed draws its own faults, and aims some of them at the service's failpoints and events.
cluster: { nodes: 3 }
workloads:
  - mixed: { clients: 3, think: 10ms..50ms }
duration: 15s
swarm:
  # Remove `kinds` to draw from every kind of fault, including disk errors and damage.
  kinds: [kill, pause, partition, failpoint]
  aimed: { every: 500ms..2s }
  short_runs: { share: 80%, duration: 3s..5s }
  fault_free: 30%
  vary: [clients, latency, load, client-timeout]
sometimes: [node-restarted, failpoint-hit]
# The example service has one primary, and does not replicate. Remove this if yours does.
allow_untested: [no-peer-messages]
