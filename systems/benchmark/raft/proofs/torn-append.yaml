format: 1
name: torn-append
about: Power fails during appends of several sectors.
cluster: { nodes: 3, disk: { sync: 10ms } }
workloads:
  - register: { clients: 4, keys: 2, think: 5ms, value_size: 1500 }
duration: 2s
faults:
  - at: 1s
    kill: { target: all, power_loss: true, restart_after: 900ms }
