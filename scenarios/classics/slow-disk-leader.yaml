# yaml-language-server: $schema=../schema.json
# A leader with a slow disk still sends heartbeats, so no election starts. Every write waits for
# that disk, unless the leader replicates in parallel with its own sync and lets the followers form
# the quorum (Raft thesis, section 10.2.1).
format: 1
name: slow-disk-leader
about: The leader's disk takes half a second per sync. Writes must not wait for it.
cluster: { nodes: 5 }
workloads:
  - register: { clients: 6, keys: 4, think: 10ms }
duration: 10s
faults:
  - at: 2s
    disk: { slow: { target: leader, latency: 400ms..600ms, for: 4s } }
  - at: 7s
    kill: { target: majority, power_loss: true, restart_after: 500ms }
liveness: { within: 10s }
available: { max_gap: 2s }
sometimes: [node-restarted]
sensitivity: { with: { bugs: [read-index-no-wait] }, violation: linearizable, within_seeds: 40 }
