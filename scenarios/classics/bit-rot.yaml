# yaml-language-server: $schema=../schema.json
# Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage", FAST 2018: a bit flips in
# a stored log. A node that ignores the corruption uses wrong data, and one that truncates its log
# there loses acknowledged entries. The node must refuse to start, and be replaced.
format: 1
name: bit-rot
about: Bits flip in the logs of a minority of the nodes, which then restart.
cluster: { nodes: 5, snapshot_every: 150 }
workloads:
  - kv: { clients: 6, keys: 4, think: 5ms }
duration: 12s
faults:
  - every: 3s
    disk: { bitflip: { target: one, files: wal, bits: 40, restart_after: 200ms } }
  - every: 4s
    kill: { target: one, power_loss: true, restart_after: 200ms }
liveness: { within: 10s }
sometimes: [disk-damaged, node-refused]
sensitivity: { with: { bugs: [wal-accepts-torn-tail] }, violation: raft, within_seeds: 60 }
