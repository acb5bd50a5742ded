# yaml-language-server: $schema=../schema.json
# With one of three voters down, the cluster must still accept a new member (etcd #21667). As a
# learner, that member does not raise the quorum, so its own failure causes no outage.
format: 1
name: learner-joins-while-a-voter-is-down
about: One voter is down. A learner joins, catches up and then fails too.
cluster: { nodes: 3 }
workloads:
  - kv: { clients: 3, keys: 4, think: 20ms }
duration: 6s
faults:
  - at: 1500ms
    kill: { target: one-follower }
  - at: 2s
    grow: { learner: true }
  - at: 3500ms
    kill: { target: n4 }
available: { max_gap: 1500ms }
sometimes: [member-added]
sensitivity:
  with:
    faults:
      - { at: 1500ms, kill: { target: one-follower } }
      - { at: 2s, grow: { learner: false } }
      - { at: 3500ms, kill: { target: n4 } }
  violation: available
  within_seeds: 20
