# Links and disks stay slow after the faults end. A node that was away needs seconds to receive its
# entries or a snapshot, and the quorum may depend on it.
format: 1
name: swarm-slow
about: A swarm of faults on slow links and slow disks, with large values.
cluster: { nodes: [3, 3, 5], snapshot_every: 1000 }
workloads:
  - kv: { clients: 3, keys: 100, think: 20ms..120ms, mix: { put: 8, get: 1 }, value_size: 4KiB..32KiB }
duration: 10s
swarm:
  pick: 1..3
  families: [network, process, disk, membership, admin]
  fault_free: 30%
  vary: [elections, snapshots, value-size]
  conditions: [slow-links, slow-disks, quorum-fault]
quorum_writes: { within: 8s }
liveness: { within: 20s }
sometimes: [leader-changed, node-restarted, snapshot-installed]
