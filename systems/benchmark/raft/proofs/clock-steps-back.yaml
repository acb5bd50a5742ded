format: 1
name: clock-steps-back
about: Wall clocks step back as the leader fails.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 4, keys: 2, think: 20ms }
duration: 2s
faults:
  - at: 1s
    restart: { target: leader }
  - at: 1050ms
    clock: { jump: { target: all, by: -1h } }
