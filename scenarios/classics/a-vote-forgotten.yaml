# yaml-language-server: $schema=../schema.json
# Raft paper, section 5.1: a node must save its vote before it responds. Otherwise, a node that
# loses power during an election can vote twice in one term.
format: 1
name: a-vote-forgotten
about: Nodes lose power just after voting.
cluster: { nodes: 5 }
workloads:
  - register: { clients: 5, keys: 3, think: 10ms }
duration: 12s
faults:
  - every: 1500ms
    partition: { isolate: leader, for: 800ms }
  - when: { event: election-started, after: 5ms..15ms }
    repeat: 20
    disk: { lose-unsynced: { target: all, restart_after: 5ms } }
liveness: { within: 10s }
sometimes: [election-started]
sensitivity: { with: { bugs: [forget-vote] }, violation: raft, within_seeds: 20 }
