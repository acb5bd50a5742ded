# A leader applied its own removal and restarted before it exited, so it never learned of the removal.
# It then led a data group, which never added the next member.
format: 1
name: removed-leader-that-returns
about: A removed leader restarts with its old data, and a learner joins afterwards.
seed: "7"
world_seed: 1697286515633662263
cluster: { nodes: 3, pre_vote: false, snapshot_every: 20, shards: 2, disk: { sync: 1ms..20ms } }
workloads:
  - { shard: { clients: 3, think: 20ms, seed: 1071537932509595211 } }
duration: 6s
faults:
  - id: partition-1
    as: side
    when: { event: membership-proposed, after: 448us }
    repeat: 2
    partition: { groups: [[subject, { other: 1 }]], for: 1394.678ms }
  - id: kill-1
    when: { event: snapshot-installed }
    kill: { target: subject, power_loss: true, restart_after: 100ms }
  - id: replace-1
    at: 1000.89ms
    replace: { target: n3, return_after: 439.15ms }
  - id: snapshot-1
    at: 1586.916ms
    snapshot: { target: n3 }
  - id: shrink-1
    at: 1676.625ms
    shrink: { target: leader, return_after: 976.607ms }
  - id: grow-1
    at: 2071.401ms
    grow: { learner: true }
  - id: snapshot-2
    at: 3145.058ms
    snapshot: { target: leader }
liveness: { within: 20s }
