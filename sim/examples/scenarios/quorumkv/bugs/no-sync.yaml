format: 1
name: quorumkv-no-sync
about: All nodes lose power at once. Acknowledged writes must survive.
bugs: [no-sync]
cluster: { nodes: 3 }
workloads:
  - mixed: { clients: 4, think: 20ms }
duration: 10s
faults:
  - every: 2s..4s
    kill: { target: all, power_loss: true, restart_after: 200ms..1s }
expect: { violation: linearizable, within_seeds: 50 }
