format: 1
name: old-term-commit
about: Figure 8 of the Raft paper. The first leader is cut off from the clients, so its second term has no entry.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 4, think: 100ms, mix: { add: 1 } }
clients: { timeout: 200ms }
duration: 7s
faults:
  - { at: 1500ms, as: first, partition: { isolate: leader, for: 1200ms } }
  - { at: 1900ms, partition: { isolate: { as: first }, links: clients, for: 5s } }
  - { when: { event: leader-changed }, partition: { isolate: subject, for: 3s } }
  - { when: { event: leader-changed, count: 2, after: 400ms }, partition: { isolate: subject, for: 4s } }
liveness: { within: 10s }
