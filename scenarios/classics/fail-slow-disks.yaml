# yaml-language-server: $schema=../schema.json
# Gunawi et al., "Fail-Slow at Scale", FAST 2018: worn disks become slow instead of failing. A write
# that is acknowledged before it is synced is then likely to be lost in a power failure.
format: 1
name: fail-slow-disks
about: The disks of a majority are slow, and a majority loses power.
cluster: { nodes: 5 }
workloads:
  - kv: { clients: 6, keys: 4, think: 5ms }
duration: 12s
faults:
  - every: 3s
    disk: { slow: { target: majority, latency: 30ms..120ms, for: 2500ms } }
  - every: 1500ms
    kill: { target: majority, power_loss: true, restart_after: 300ms }
liveness: { within: 10s }
sometimes: [leader-changed]
sensitivity: { with: { bugs: [ack-before-sync] }, violation: liveness, within_seeds: 20 }
