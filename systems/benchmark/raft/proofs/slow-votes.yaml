format: 1
name: slow-votes
about: Round trips take about as long as the election timeout.
cluster: { nodes: 3 }
clients: { retries: 0 }
workloads:
  - set: { clients: 1, keys: 1, think: 100ms }
duration: 20s
faults:
  - at: 1s
    delay: { target: all, by: 150ms..340ms, direction: from, for: 19s }
  - when: { event: leader-changed, after: 350ms }
    repeat: 20
    pause: { target: subject, for: 700ms }
  - at: 1s
    pause: { target: leader, for: 700ms }
