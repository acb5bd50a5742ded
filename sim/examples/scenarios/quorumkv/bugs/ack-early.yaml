format: 1
name: quorumkv-ack-early
about: A node loses power after acknowledging a write that no other replica has.
bugs: [ack-early]
cluster: { nodes: 3 }
workloads:
  - mixed: { clients: 4, think: 20ms }
duration: 10s
faults:
  - every: 500ms..2s
    kill: { target: one, power_loss: true, restart_after: 500ms..1s }
expect: { violation: linearizable, within_seeds: 50 }
