# A founder was removed before it had applied any membership of group 0, so it knew no peers to poll
# and never learned of its removal. It kept leading another group, which never added the new member.
format: 1
name: founder-removed-before-its-first-membership
about: A follower is replaced just after the cluster has formed.
seed: "7"
world_seed: 1697286515633662263
cluster: { nodes: 3, pre_vote: false, shards: 2, disk: { sync: 1ms..20ms } }
workloads:
  - { script: { clients: 1, ops: [] } }
duration: 1.2s
faults:
  - id: replace-1
    at: 1s
    replace: { target: { follower: 1 } }
liveness: { within: 20s }
