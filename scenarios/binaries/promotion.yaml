# squall sweep scenarios/binaries/promotion.yaml --system systems/etcd.yaml
format: 1
name: binaries-promotion
about: A learner joins and is promoted, and the leader is cut off as soon as the learner votes.
cluster: { nodes: 3 }
workloads:
  - register: { clients: 3, think: 100ms }
duration: 15s
faults:
  # etcd rejects membership changes until its members have been connected for 5 s.
  - at: 7s
    grow: { learner: true }
  - when: { event: member-added, after: 2s }
    promote: { target: subject }
  - when: { event: member-promoted }
    partition: { isolate: leader, for: 2s }
sometimes: [member-promoted]
