format: 1
name: crash-in-election
about: Candidates lose power while they save their votes.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 2, keys: 1, think: 100ms }
duration: 2s
faults:
  - at: 1s
    restart: { target: leader }
  - when: { event: election-started, after: 1ms }
    repeat: 3
    kill: { target: subject, power_loss: true, restart_after: 20ms }
