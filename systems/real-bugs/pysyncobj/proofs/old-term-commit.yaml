format: 1
name: old-term-commit
about: Figure 8 of the Raft paper. The old entries fill several batches, so the first ones reach a majority without an entry of the new term.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 100, think: 100ms, mix: { add: 1 }, value_size: 900B }
clients: { sticky: n1, timeout: 6s }
phases:
  - name: election
    duration: 1500ms
    load: idle
    faults:
      - { at: 100ms, clock: { leap: { target: n1, by: 1400ms } } }
  - name: tail
    duration: 200ms
    faults:
      - { at: 0s, partition: { isolate: n1, for: 1300ms } }
  - name: two-elections
    duration: 9s
    load: idle
    faults:
      - { when: { event: leader-changed }, partition: { isolate: subject, for: 5s } }
      - { when: { event: leader-changed, count: 2 }, bandwidth: { target: n1, limit: 4KiB/s, direction: from, for: 2s } }
      - { when: { event: write-acknowledged }, partition: { isolate: n1, for: 7s } }
liveness: { within: 12s }
