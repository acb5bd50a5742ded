format: 1
name: vote-needs-longer-log
about: One of the two connected nodes has the longer log, and the other has the later term.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 4, think: 50ms, mix: { add: 1 } }
clients: { timeout: 300ms }
phases:
  - name: tail
    duration: 1800ms
    faults:
      - { at: 1500ms, partition: { isolate: leader, for: 1700ms } }
  - name: elections
    duration: 2s
    load: idle
    faults:
      - { at: 1200ms, kill: { target: leader } }
liveness: { within: 10s, heal: quorum }
