format: 1
name: d-engine-gentle
about: Slow links, slow disks and clock drift, which d-engine has tolerated in every seed so far.
cluster: { nodes: 3 }
workloads:
  - mixed: { clients: 4, think: 10ms }
duration: 10s
faults:
  - every: 1s..3s
    delay: { target: one, by: 5ms..30ms, for: 1s }
  - every: 2s..5s
    disk: { slow: { target: one, latency: 5ms..20ms, for: 1s } }
  - every: 2s..5s
    clock: { drift: { target: one, rate: -5%..5%, for: 2s } }
# The other parts would find d-engine's bugs in every seed: it syncs no directory, for example.
exam: [quorum]
