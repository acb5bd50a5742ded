format: 1
name: clock-repeats
about: Nodes restart with the same wall time as at their first start.
cluster: { nodes: 3 }
workloads:
  - set: { clients: 3, keys: 2, think: 50ms }
duration: 3s
faults:
  - at: 1500ms
    clock: { jump: { target: all, by: -1400ms } }
  - at: 1500ms
    restart: { target: all }
