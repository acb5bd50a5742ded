# yaml-language-server: $schema=../schema.json
# Cloudflare, 2 November 2020: a switch failed partially. One member of an etcd cluster could not
# reach the leader, while the rest could reach both. Without pre-vote, that member repeatedly
# disrupts the cluster with elections.
# https://blog.cloudflare.com/a-byzantine-failure-in-the-real-world/
format: 1
name: cloudflare-2020-partial-partition
about: The leader and one follower cannot reach each other. The other nodes reach both.
cluster: { nodes: 5 }
workloads:
  - register: { clients: 6, keys: 4, think: 10ms }
phases:
  - { name: before, duration: 2s }
  - name: the switch
    duration: 9s
    faults:
      - at: 100ms
        partition: { cut: [[leader, one-follower]], for: 6s }
liveness: { within: 10s }
available: { max_gap: 500ms }
sometimes: [write-during-partition]
sensitivity: { with: { cluster: { pre_vote: false } }, violation: available, within_seeds: 20 }
