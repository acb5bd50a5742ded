# One node has a write that the others have not yet: it is read there, and then an older value elsewhere. A slow network keeps it that way for
# long enough.
format: 1
name: quorumkv-no-write-back
about: Writes stop half way, at one replica; two readers then ask different majorities, the first one's with the write.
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
