# A read returns a write that only one node has, and a later read elsewhere returns an older value.
# The faults keep the write from spreading for long enough.
format: 1
name: quorumkv-no-write-back
about: A write reaches only one replica. A read sees it, and a later read from another majority does not.
bugs: [no-write-back]
cluster: { nodes: 3 }
workloads:
  - mixed: { clients: 6, think: 5ms }
duration: 10s
faults:
  - every: 1s..2s
    partition: { shape: random-halves, links: all, for: 200ms..800ms }
  - every: 500ms..2s
    kill: { target: one, power_loss: true, restart_after: 100ms..500ms }
expect: { violation: linearizable, within_seeds: 50 }
