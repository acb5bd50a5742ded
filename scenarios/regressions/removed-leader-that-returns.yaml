# A leader applied its own removal and restarted before it exited, so it never learned of the removal.
# It then led a data group, which never added the next member.
# The lost messages leave group 0 without a leader until the removed node has won the other groups.
format: 1
name: removed-leader-that-returns
about: A removed leader restarts with its old data while a learner joins.
seed: "9"
world_seed: 4370260408859005641
cluster: { nodes: 3, snapshot_every: 20, shards: 3 }
workloads:
  - { shard: { clients: 2, think: 100ms, seed: 7461160508736359481 } }
duration: 6s
faults:
  - id: grow-1
    at: 985ms
    grow: { learner: true }
  - id: message-drop-1
    at: 1s
    message: { drop: { request: TransferLeader, for: 1s } }
  - id: message-drop-2
    at: 1s
    message: { drop: { request: PreVote, from: followers, for: 2.5s } }
  - id: shrink-1
    as: old
    at: 1s
    shrink: { target: leader, return_after: 450ms }
  - id: snapshot-1
    at: 1.2s
    snapshot: { target: { as: old } }
  - id: kill-1
    at: 1.4s
    kill: { target: [n1, n2, n3], restart_after: 50ms }
liveness: { within: 20s }
regression:
  attempts: 5
  violation: liveness/lagging-replica
  failed: 19
  timings: 20
  faults: [grow-1, message-drop-1, message-drop-2, snapshot-1, kill-1]
  after_startup: true
